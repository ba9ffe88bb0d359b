// A worker's report stores each result as a timer. If the proposer runs those timers right after the report, it folds
// their outputs into the report's. The timers' rows are then never stored, and replicas apply one transaction.
import type { Output, Update, Write } from "../../state/entry.ts";
import { callOf } from "../../state/calls.ts";
import { TIMER_PREFIX } from "../../state/machine_keys.ts";
import { isResultKey } from "../actions/replicated/rows.ts";
import { actionOfResult, resultKey } from "../timers/replicated/timer_rows.ts";

export type Ran = readonly [Update, Output];

/** Returns an output with the effect of `first`, followed by that of the `timers`, which must have succeeded. */
export function fold(first: Output, timers: readonly Ran[]): Output {
  const writes = new Map<string, Write>();
  for (const write of first.writes!) writes.set(write[0], write);
  for (const [, output] of timers) {
    for (const write of output.writes!) {
      const [key, value] = write;
      const wasJustAdded = value === null && isResultKey(key) && typeof writes.get(key)?.[1] === "string";
      if (wasJustAdded) writes.delete(key);
      else writes.set(key, write);
    }
  }
  return { ...first, writes: [...writes.values()], folded: timers.map(([timer]) => callOf(timer).name) };
}

/**
 * Returns the timer's key, without its time if it is a result. Each proposer of a report gives the result another time,
 * and one endless result would otherwise count as several, which suspends its command.
 */
export function timelessKey(timer: string): string {
  const action = actionOfResult(timer.slice(TIMER_PREFIX.length));
  return action === null ? timer : resultKey(0, action);
}
