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
