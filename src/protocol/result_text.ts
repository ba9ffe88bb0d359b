// Reads the details of a refusal that a session keeps only in its text. The refusal's code decides which of them it
// has.
import type { Lack } from "../store/stand_in.ts";
import type { StepFailure } from "../store/steps.ts";

// Each pattern is anchored at the start, before any key or value that could imitate another.
const STEP = /^steps\[(\d+)\] failed \((missing|mismatch|locked|no_lease|lease_exists)\): /;
const STAND_IN = /^steps\[[01]\] failed \(\w+\): the key "\\u0000short(,(?:[^"\\]|\\.)*)"/;

/** Returns the details of a result with the code `step`. */
export function failedStepOf(result: string): { failedStep: number; failure: StepFailure } | null {
  const match = STEP.exec(result);
  return match && { failedStep: Number(match[1]), failure: match[2] as StepFailure };
}

/** Removes those details, for a caller who has not written the steps. */
export function withoutFailedStep(result: string): string {
  return result.replace(STEP, "");
}

/** Returns the details of a result with the code `shortage`. */
export function lacksIn(result: string): Lack[] {
  const matches = STAND_IN.exec(result)?.[1]?.matchAll(/,(\w+) ([^,]*)/g) ?? [];
  return Array.from(matches, ([, resource, name]) => ({ resource: resource!, name: name! }));
}
