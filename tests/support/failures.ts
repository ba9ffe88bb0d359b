// Parses failures from the output of `deno test --parallel`. The JUnit report is no substitute: it names the file that
// calls Deno.test, which may be a shared wrapper.
import { stripVTControlCharacters } from "node:util";

export interface Failure {
  /** The file to run. */
  readonly file: string;
  /** The test's title; `null` if the file could not be loaded. */
  readonly test: string | null;
}

/** Returns each failed test once, however many of its steps failed. */
export function failuresIn(output: string): Failure[] {
  const failures = new Map<string, Failure>();
  const lines = /^(?:Uncaught error from (?:\.\/)?(\S+)|(?:\.\/)?(\S+) => (.*?) \.\.\. (?:.* \.\.\. )?)\s*FAILED/gm;
  for (const [, broken, place, title] of stripVTControlCharacters(output).matchAll(lines)) {
    const file = broken ?? place!;
    failures.set(`${file} ${title}`, { file, test: title ?? null });
  }
  return [...failures.values()];
}

const EXCERPT = { lines: 6, columns: 400 } as const;

/** Returns the start of each error of a failed test and its steps, from the ERRORS section of the output. */
export function errorLinesOf({ test }: Failure, errors: string): string[] {
  const [section = ""] = stripVTControlCharacters(errors).split(/^ FAILURES $/m);
  const blocks = section.split(/^(?=.*(?: => \S+:\d+:\d+| \(uncaught error\))\nerror: )/m).slice(1);
  if (blocks.length === 0) return excerptOf(section.split("\n"));
  return blocks.flatMap((block) => {
    const [heading = "", ...lines] = block.split("\n");
    const title = heading.replace(/ => \S+$/, "");
    if (test === null ? title.endsWith("(uncaught error)") : title === test) return excerptOf(lines);
    const prefix = `${test} ... `;
    return title.startsWith(prefix) ? [`step: ${title.slice(prefix.length)}`, ...excerptOf(lines)] : [];
  });
}

/** Keeps the start of the message, and the first stack frame in a test file. */
function excerptOf(lines: readonly string[]): string[] {
  const message = lines.filter((line) => !/^\s*($|\^$|at |throw |\[Diff\])/.test(line));
  const frame = lines.find((line) => /^\s+at .*_test\.ts:/.test(line));
  return message.slice(0, EXCERPT.lines).concat(frame ?? []).map((line) => line.slice(0, EXCERPT.columns));
}
