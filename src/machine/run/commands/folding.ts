// A worker's report stores each result as a timer. If the proposer runs those timers right after the report, it folds
// their outputs into the report's. The timers' rows are then never stored, and replicas apply one transaction.
import type { Output, Update, Write } from "../../../store/entry.ts";
import { callOf } from "../call.ts";
import { TIMER_PREFIX } from "../../../store/machine_keys.ts";
import { outputBytes } from "../../../store/sizes.ts";
import { withoutLongArgument } from "./long_arguments.ts";
import { isResultKey } from "../../actions/rows.ts";
import { actionOfResult, resultKey } from "../../timers/timer_rows.ts";

export type Ran = readonly [Update, Output];

/**
 * Returns the report with an output that also has the effects of the `timers`, which must have succeeded. Replicas need
 * only the start of its text.
 */
export function fold([report, first]: Ran, timers: readonly Ran[]): Ran {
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
  const folded = timers.map(([timer]) => callOf(timer).name);
  return withoutLongArgument(report, { ...first, writes: [...writes.values()], folded });
}

/**
 * Returns at most how many bytes a result's output adds to its report's. Adding and deleting the result's two rows
 * cancel out, and those four writes take at least its call and four times its key.
 */
export function growthBy([{ timer, value }, output]: Ran): number {
  return outputBytes(output) - value!.length - 4 * timer!.length;
}

/**
 * Returns the timer's key, without its time if it is a result. Each proposer of a report gives the result another time,
 * and one endless result would otherwise count as several, which suspends its command.
 */
export function timelessKey(timer: string): string {
  const action = actionOfResult(timer.slice(TIMER_PREFIX.length));
  return action === null ? timer : resultKey(0, action);
}
