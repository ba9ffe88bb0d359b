import * as std from "@std/yaml/parse";

interface Options {
  readonly schema?: "failsafe";
  readonly onWarning?: (warning: SyntaxError) => void;
}

export const parseAll: (text: string, options?: Options) => unknown[] = std.parseAll;
