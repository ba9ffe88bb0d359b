import * as std from "@std/jsonc/parse";

type Json = null | boolean | number | string | Json[] | { [name: string]: Json | undefined };

export const parse: (text: string) => Json = std.parse;
