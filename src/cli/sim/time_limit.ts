import { runWithin } from "../../system/platform/run_within.ts";

/** The time limit after any call has timed out. It is short because shrinking repeats that call many times. */
const SHRINKING_MS = 200;

let hasTimedOut = false;

/** Call this before testing a machine, so that another machine's endless call does not shorten its limit. */
export function resetTimeLimit(): void {
  hasTimedOut = false;
}

/** Returns whether a call of the user's state machine has ended within its limit. */
export function endsInTime(limitMs: number, call: () => void): boolean {
  const tookMs = runWithin(hasTimedOut ? Math.min(limitMs, SHRINKING_MS) : limitMs, call) ?? Infinity;
  hasTimedOut ||= tookMs === Infinity;
  return tookMs !== Infinity;
}
