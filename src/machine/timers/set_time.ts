import type { Replicable } from "../program.ts";
import { PLACE } from "../../store/state_machine.ts";
import { standaloneOf } from "../define/standalone.ts";

/**
 * Sets the `now` of a machine without a cluster, in Unix milliseconds. Its clock starts at 0, and moves only when it is
 * set.
 *
 * The timers and recurring commands that are due then run once, with this `now`. If some fail, the first error is
 * thrown after the last timer. {@link Timers} has an example.
 */
export function setTime(instance: Replicable, now: number): void {
  if (!Number.isSafeInteger(now)) throw new Error(`the time is ${now}: use whole Unix milliseconds`);
  const machine = standaloneOf(instance);
  // Recurrences begin before the clock moves, as they would in a cluster that has been running.
  machine.runMaintenance();
  machine[PLACE] = { ...machine[PLACE], now };
  const failures = machine.dueTimers(now).flatMap((timer) => {
    const { instanceNumber } = machine[PLACE];
    machine[PLACE] = { instanceNumber: instanceNumber + 1, position: 0, now };
    const { applied, result } = machine.apply(timer, instanceNumber);
    return applied || result === undefined ? [] : [`the timer ${timer.value} has failed: ${result}`];
  });
  if (failures.length > 0) throw new Error(failures[0]);
}
