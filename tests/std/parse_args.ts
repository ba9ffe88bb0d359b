import * as std from "@std/cli/parse-args";

interface Options<Text, Flag> {
  readonly string: readonly Text[];
  readonly boolean?: readonly Flag[];
  readonly unknown?: (arg: string) => unknown;
}

type Parsed<Value> = { _: (string | number)[] } & Record<string, Value>;

/** The library derives its result from the options. These are the two forms that the project uses. */
interface ParseArgs {
  /** The names are literals, and each option with a value has a default. */
  <Text extends string, Flag extends string = never>(
    args: readonly string[],
    options: Options<Text, Flag> & { readonly default: Record<Exclude<NoInfer<Text>, "_">, string> },
  ): Parsed<unknown> & Record<Exclude<Text, "_">, string> & Record<Flag, boolean>;
  /** The names are computed, and every option is collected. */
  (
    args: readonly string[],
    options: Options<string, string> & { readonly collect: readonly string[] },
  ): Parsed<unknown[] | undefined>;
}

export const parseArgs: ParseArgs = std.parseArgs;
