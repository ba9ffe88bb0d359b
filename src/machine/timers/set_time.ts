import { type CommandPlace, PLACE, type StateMachine } from "../../node/state/state_machine.ts";
import { runMaintenance } from "../migrations/migrate.ts";
import type { Versions } from "../versions.ts";
import { DUE } from "./due.ts";

/**
 * Sets the `now` of a machine without a cluster, in Unix milliseconds. Its clock starts at 0, and moves only when it is
 * set.
 *
 * The timers and recurring commands that are due then run once, with this `now`. If some fail, the first error is
 * thrown after the last timer. {@link Timers} has an example.
 */
export function setTime(machine: StateMachine, now: number): void {
  if (!Number.isSafeInteger(now)) throw new Error(`the time is ${now}: use whole Unix milliseconds`);
  if (!(PLACE in machine)) throw new Error("this has no clock: pass an instance of a state machine, as in new Shop()");
  // Recurrences begin before the clock moves, as they would in a cluster that has been running.
  if (DUE in machine) runMaintenance(machine as Versions);
  machine[PLACE] = { ...machine[PLACE] as CommandPlace, now };
  const failures = ((machine as Partial<Versions>)[DUE]?.(now) ?? []).flatMap((timer) => {
    const { instanceNumber } = machine[PLACE] as CommandPlace;
    machine[PLACE] = { instanceNumber: instanceNumber + 1, position: 0, now };
    const { applied, result } = machine.apply(timer, instanceNumber);
    return applied || result === undefined ? [] : [`the timer ${timer.value} has failed: ${result}`];
  });
  if (failures.length > 0) throw new Error(failures[0]);
}
