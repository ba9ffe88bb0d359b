import { keyError } from "../../store/limits.ts";
import type { Periods } from "../program.ts";

/** About 31 years. The time of the next run must fit in the ID of a timer. */
const MAX_PERIOD_MS = 1e12;

/** Validates the `recurring` of a definition. The result is sorted, so that nodes can compare it. */
export function periodsOf(commands: object, recurring: object = {}): Periods {
  const declared = Object.entries(recurring).filter(([, schedule]) => schedule !== undefined);
  return declared.sort(([a], [b]) => a < b ? -1 : 1).map(([name, schedule]) => {
    const subject = `the recurring command ${JSON.stringify(name)}`;
    if (!Object.hasOwn(commands, name)) throw new Error(`${subject} does not exist: add it to commands`);
    if (!/^.{1,100}$/.test(name) || keyError(name) !== null) {
      throw new Error(`${subject} needs a name that fits in a key: use 1 to 100 printable characters`);
    }
    const { everyMs, ...others } = Object(schedule);
    if (!Number.isInteger(everyMs) || everyMs < 1 || everyMs > MAX_PERIOD_MS || Object.keys(others).length > 0) {
      const advice = `use { everyMs } with a whole number from 1 to ${MAX_PERIOD_MS}`;
      throw new Error(`${subject} has ${JSON.stringify(schedule)}: ${advice}`);
    }
    return [name, everyMs];
  });
}
