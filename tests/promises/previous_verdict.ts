// Decides whether a run of a release's tests has passed.
import type { TestReport } from "../support/test_process.ts";

/** A test of a release that is expected to fail today. */
export interface Difference {
  readonly file: string;
  /** The title as printed, including any `[long]`. */
  readonly test: string;
  readonly reason: string;
}

export type FileResult = Pick<TestReport, "passed" | "failed" | "ignored" | "failures">;

/** Returns why the run fails, given the result of each file. The list is empty if it passes. */
export function problemsOf(results: ReadonlyMap<string, FileResult>, accepted: readonly Difference[]): string[] {
  const problems: string[] = [];
  for (const [file, { passed, failed, ignored, failures }] of results) {
    for (const { test } of failures) {
      if (test === null) problems.push(`${file} did not load, or crashed`);
      else if (!accepted.some((one) => one.file === file && one.test === test)) {
        problems.push(`${file}: "${test}" failed`);
      }
    }
    if (failures.some(({ test }) => test === null)) continue;
    // A process that dies after an accepted failure reports no counts.
    if (passed + ignored === 0) problems.push(`${file} passed no test`);
    if (failed > failures.length) problems.push(`${file} has ${failed} failures, but names only ${failures.length}`);
  }
  for (const { file, test } of accepted) {
    if (results.get(file)?.failures.some((failure) => failure.test === test)) continue;
    problems.push(`${file}: "${test}" is an accepted difference, but did not fail`);
  }
  if (![...results.values()].some(({ passed }) => passed > 0)) problems.push("no test passed");
  return problems;
}
