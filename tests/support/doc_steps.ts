// Parses a Markdown document into executable steps.
//
// An `sh` block runs line by line, and nodes that it starts keep running. A trailing comment or a following `text`
// block is the expected output, in which a number matches any number and `...` matches anything. A `ts` block that
// begins with an import runs as a program. Directives have the form `<!-- test: ... -->`:
//
// - `serve B`: start node B.
// - `kill B`: send SIGKILL to node B. `wipe B` also deletes its state.
// - `file NAME`: write the next block to this file. `merge NAME` merges it into the file's JSON.
// - `exit 1`: the last command of the next block exits with this code instead of 0.
// - `interrupt`: the last command of the next block gets Ctrl+C once it has printed its expected output.
// - `traffic B`: the next block has lines that node B has printed.
// - `long`: run the next block only in the long suite.
// - `skip REASON`: do not run the next block.
import type { Document } from "./documents.ts";

export type Step =
  | {
    readonly kind: "commands";
    readonly lines: readonly string[];
    readonly exit: number;
    readonly interrupt: boolean;
    readonly isLong: boolean;
  }
  | { readonly kind: "program"; readonly text: string; readonly interrupt: boolean }
  | { readonly kind: "output"; readonly lines: readonly string[]; readonly isLong: boolean }
  | { readonly kind: "traffic"; readonly node: string; readonly lines: readonly string[] }
  | { readonly kind: "file" | "merge"; readonly name: string; readonly text: string }
  | { readonly kind: "serve" | "kill" | "wipe"; readonly node: string };

/** Throws on an unknown directive. */
export function stepsOf({ path, text }: Document): Step[] {
  const steps: Step[] = [];
  let exit = 0;
  let interrupt = false;
  let isLong = false;
  let skip = false;
  let file: { readonly kind: "file" | "merge"; readonly name: string } | null = null;
  let trafficOf: string | null = null;
  // An output block inherits these from the preceding command block.
  let before = { isSkipped: false, isLong: false };
  for (const [, directive, language, code] of text.matchAll(/<!-- test: (.*?) -->|^```(\w*)\n([\s\S]*?)^```/gm)) {
    if (directive !== undefined) {
      const [word, argument = ""] = directive.split(" ");
      if ((word === "serve" || word === "kill" || word === "wipe") && argument !== "") {
        steps.push({ kind: word, node: argument });
      } else if (word === "exit") exit = Number(argument);
      else if (word === "file" || word === "merge") file = { kind: word, name: argument };
      else if (word === "traffic" && argument !== "") trafficOf = argument;
      else if (word === "interrupt") interrupt = true;
      else if (word === "long") isLong = true;
      else if (word === "skip" && argument !== "") skip = true;
      else throw new Error(`${path}: unknown directive <!-- test: ${directive} -->`);
      continue;
    }
    const lines = code!.split("\n").filter((line) => line.trim() !== "");
    if (language === "text") [skip, isLong] = [skip || before.isSkipped, before.isLong];
    if (!skip) {
      if (file !== null) steps.push({ ...file, text: code! });
      else if (trafficOf !== null) steps.push({ kind: "traffic", node: trafficOf, lines });
      else if (language === "sh") steps.push({ kind: "commands", lines: joined(lines), exit, interrupt, isLong });
      else if (language === "text") steps.push({ kind: "output", lines, isLong });
      else if (language === "ts" && code!.startsWith("import ")) {
        steps.push({ kind: "program", text: code!, interrupt });
      }
    }
    before = { isSkipped: skip, isLong };
    [exit, interrupt, isLong, skip, file, trafficOf] = [0, false, false, false, null, null];
  }
  return steps;
}

/** Joins continuation lines and drops comment lines. */
function joined(lines: readonly string[]): string[] {
  return lines.join("\n").replace(/ *\\\n */g, " ").split("\n").filter((line) => !line.startsWith("#"));
}

/** Returns the trailing comment of a command, which is its expected output. */
export function expectedOutput(line: string): string[] {
  const comment = / +# (.*)$/.exec(line)?.[1];
  return comment === undefined ? [] : [comment];
}

/** Whether the output contains these lines in order. `...` matches anything, and a number matches any number. */
export function hasLines(printed: readonly string[], wanted: readonly string[]): boolean {
  let at = 0;
  for (const line of wanted) {
    if (line.trim() === "...") continue;
    const pattern = patternOf(line.trim());
    while (at < printed.length && !pattern.test(printed[at]!.trim())) at++;
    if (at++ >= printed.length) return false;
  }
  return true;
}

/** Only a standalone number is a wildcard: `db-1` does not match `db-2`. */
function patternOf(line: string): RegExp {
  const parts = line.split(/(\.\.\.| +|(?<![\w-])\d+(?:\.\d+)?(?![\w-]))/).map((part, index) => {
    if (index % 2 === 0) return RegExp.escape(part);
    return part === "..." ? ".*" : part.startsWith(" ") ? " +" : "\\d+(\\.\\d+)?";
  });
  return new RegExp(`^${parts.join("")}$`);
}
