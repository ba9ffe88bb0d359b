// The only file that uses @std/yaml. Its failsafe schema keeps `1.10` and `007`, but the result shows neither lines nor
// quotes nor aliases. So the text gets marks with line numbers before it is parsed, and `unmarked` removes them again.
import type { Collector } from "./collector.ts";

// A project that links the checkout without JSR lists our imports itself, and its list may be older than this one.
const std: typeof import("@std/yaml/parse") | Error = await import("@std/yaml/parse").catch((error: Error) => error);

/** Its strings have marks, and its merge keys are not applied. */
export type YamlNode = string | null | YamlNode[] | { [name: string]: YamlNode };

export const COLLECTION_NAME = /^\[object Object\]$|,\ufdd0\d+\ufdd0$/;
/** Unicode reserves this character for a program's internal use. */
const MARK = "\ufdd0";
const MARKS = /\[\[\ufdd0\d+\ufdd0\],|,\ufdd0\d+\ufdd0(?=\])| ?\ufdd0\ufdd0|\ufdd0\d+\ufdd0|,\ufdd0\]/g;
const ALIAS = /(?=\*)(?<=(?:^|[-:?][ \t]|[,[{])[ \t]*)\*[^\s,[\]{}"'\\*:]+/;
/** Where a plain scalar may begin. After `!!str` and `|-`, even `null` is text. */
const WORD = /(?<=^|[\s,[{]|["'] *:)(?=[^-\s?:,[\]{}#&*!|>'"%@`.]|[-.]\w)/.source +
  /(?:(?=<<)|(?<!(?:!!str|%YAML)\s+|\s[|>]\d?-\d?(?:[ \t]+#.*|[ \t]*)\n\s*))/.source;
/** The end of a quoted name, or of a list that is used as a name. The parser would join the elements with commas. */
const END_OF_NAME = /(?<=[^\s"'\\,[{:])(?=["'] *:)|\](?=\s*:\s)/.source;
/** After an empty element, the parser would add the next element of an outer list to the inner one. */
const EMPTY_ELEMENT = /-(?=[ \t]+#|[ \t]*$)(?<=^( *)(?:- +)*-)(?=.*\n(?:[ \t]*(?:#.*)?\n)*(?!\1 ) *-\s)/.source;
/** A mark after any other `*` makes sure that the parser resolves no alias unnoticed. */
const PLACES = new RegExp(`\n|${ALIAS.source}|${WORD}|${END_OF_NAME}|${EMPTY_ELEMENT}|(?<=\\*)`, "gm");

/** Returns the documents. The lines of `text` must end in `\n`. */
export function parseYaml(text: string, keys: Collector): YamlNode[] {
  if (std instanceof Error) {
    const [reason] = std.message.split("\n", 1);
    const entry = '"@std/yaml/parse": "npm:deno-std@1.4.0/yaml/parse.js"';
    const advice = `in a Deno project without access to JSR, add ${entry} to the scope for paxos in deno.json`;
    keys.refuse(0, `the YAML parser cannot be loaded (${reason}): ${advice}`);
  }
  if (/\ufdd0|\\u(0000)?fdd0/i.test(text)) keys.refuse(0, "it has the reserved character U+FDD0: remove it");
  let line = 1;
  let warnings = 0;
  const marked = text.replace(PLACES, (found) => {
    if (found === "\n") line++;
    const mark = MARK + line + MARK;
    if (found === "]" || found === "-") return found === "]" ? `,${mark}]` : `- ${MARK}${MARK}`;
    // The parser refuses a nested list as a name. It would expand a bare alias there without a limit.
    return found === "\n" ? found : found === "" ? mark : `[[${mark}],${found},${MARK}]`;
  });
  // The parser builds an error for each warning, which takes longer than reading the line.
  const onWarning = () => ++warnings > 20_000 && keys.refuse(0, "over 20000 lines lack indentation: indent them");
  try {
    return std.parseAll(marked, { schema: "failsafe", onWarning }) as YamlNode[];
  } catch (error) {
    if (!(error instanceof SyntaxError && "line" in error)) throw error;
    // The rest of the message quotes the file, which may hold secrets.
    const [problem] = error.message.split(/ at line | (?:in )?"| !</, 1);
    const advice = /\btag\b/.test(problem!) ? "remove the tag, or" : "indent with spaces, and";
    keys.refuse(Number(error.line), `${problem}: ${advice} put text with special characters in single quotes`);
  }
}

export function unmarked(text: string): string {
  return text.replace(MARKS, "");
}

/** Returns the line of the first mark, or 0. */
export function markedLine(text: string): number {
  return Number(text.split(MARK, 2)[1] ?? 0);
}

/** Whether a scalar was written without quotes. */
export function isPlain(text: string): boolean {
  return text.startsWith(MARK);
}

export function aliasOf(node: YamlNode): { line: number; target: YamlNode } | null {
  if (!Array.isArray(node) || node[2] !== MARK) return null;
  // The parser turns an alias of the empty string into null.
  return { line: markedLine(String(node[0])), target: node[1] ?? "" };
}
