import type { StepFailure } from "./store/steps.ts";

/**
 * Returns the error code of a rejected update. Sessions replicate only the result string, whose wording is fixed by
 * the protocol version, so the code has to be derived from it.
 */
export function causeOfResult(result: string): "condition" | "no_room" | "too_large" | "refused" {
  if (/^all (values|leases) together would take \d+ bytes/.test(result)) return "no_room";
  if (/^the store would have \d+ keys/.test(result)) return "no_room";
  if (/^(the update changes|the keys of lease \S+ would take) more than \d+ bytes/.test(result)) return "too_large";
  const isCondition = failedStepOf(result) !== null || /^the value is .+, not (".*|none)$/s.test(result) ||
    /^(there is no value|instance \d+ decided the value), not instance \d+$/.test(result);
  return isCondition ? "condition" : "refused";
}

/** Returns which step made a transaction fail, and why; `null` for any other result. */
export function failedStepOf(result: string): { failedStep: number; failure: StepFailure } | null {
  const match = /^steps\[(\d+)\] failed \((missing|mismatch|locked|no_lease|lease_exists)\): /.exec(result);
  return match && { failedStep: Number(match[1]), failure: match[2] as StepFailure };
}
