// A timer is an item of a keyed machine, so logs, transfers and backups carry it. Its value is the command, and its ID
// starts with its time.
import type { Update } from "../entry.ts";
import { MACHINE_PREFIX } from "./program.ts";
import type { Rows } from "./workspace.ts";

/** This prefix cannot collide with a collection, whose name starts with a letter. */
export const TIMER_PREFIX = `${MACHINE_PREFIX}.timers/`;

export const TIME_DIGITS = 15;

/** Yields the timers after a key, earliest first, each as the update that runs it. */
export function* timersIn(rows: Rows, after: string = TIMER_PREFIX): Generator<readonly [at: number, Update], void> {
  for (const [key, value] of rows.from(`${after}\0`)) {
    if (!key.startsWith(TIMER_PREFIX)) return;
    const at = Number(key.slice(TIMER_PREFIX.length).slice(0, TIME_DIGITS)) || 0;
    yield [at, { value, session: [0, "", 0], timer: key }];
  }
}
