// Reads the details of a refusal that a session keeps only in its text. The refusal's code decides which of them it
// has.
import type { StepFailure } from "../store/steps.ts";

// The pattern is anchored at the start, before any key or value that could imitate another.
const STEP = /^steps\[(\d+)\] failed \((missing|mismatch|locked|no_lease|lease_exists)\): /;

/** Returns the details of a result with the code `step`. */
export function failedStepOf(result: string): { failedStep: number; failure: StepFailure } | null {
  const match = STEP.exec(result);
  return match && { failedStep: Number(match[1]), failure: match[2] as StepFailure };
}

/** Removes those details, for a caller who has not written the steps. */
export function withoutFailedStep(result: string): string {
  return result.replace(STEP, "");
}
