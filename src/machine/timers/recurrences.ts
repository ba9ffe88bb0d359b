// A recurring command has one ordinary timer, and a row that holds the ID of that timer. The ID includes the period, so
// a replica schedules the next run from the store alone, whatever its own build declares.
import { endOfPrefix } from "../../common/key_order.ts";
import type { Keys, Periods } from "../program.ts";
import { addHold, isHeldTimer, paddedTime, RECURRING_PREFIX, removeHold, timeOf } from "./timer_rows.ts";
import { TIMER_PREFIX } from "../machine_keys.ts";
import type { MaintenanceCall } from "../../store/operations.ts";
import { maintenanceCall } from "../run/maintenance_updates.ts";
import { type Rows, Workspace } from "../run/workspace.ts";
import { keyError } from "../../store/limits.ts";

const RECURRING_ID = /^\d+-every-([1-9]\d*)-(.+)$/;

/** Returns whether a key belongs to a recurring command: either its timer, or the row that holds the timer's ID. */
export function isRecurrenceKey(key: string): boolean {
  const isTimer = key.startsWith(TIMER_PREFIX) && RECURRING_ID.test(key.slice(TIMER_PREFIX.length));
  return isTimer || key.startsWith(RECURRING_PREFIX);
}

/** Returns the recurrence whose next run this timer is, or `null`. A failed run that is retried belongs to none. */
export function recurrenceOf(keys: Keys, id: string): readonly [name: string, everyMs: number] | null {
  const match = RECURRING_ID.exec(id);
  return match && keys.get(RECURRING_PREFIX + match[2]) === id ? [match[2]!, Number(match[1])] : null;
}

/** Returns the period in the ID of a recurring command's timer; `null` for any other ID. */
export function periodOf(id: string): number | null {
  return Number(RECURRING_ID.exec(id)?.[1]) || null;
}

/**
 * Deletes a timer, and leaves its mark. If its command recurs, schedules the next run. That gets the mark too, because
 * the command may repeat a backlog over several runs.
 */
export function endTimer(keys: Keys, key: string, now: number): void {
  keys.set(key, null);
  const id = key.slice(TIMER_PREFIX.length);
  const recurrence = recurrenceOf(keys, id);
  if (recurrence === null) return;
  const [name, everyMs] = recurrence;
  const at = nextMultiple(everyMs, Math.max(now, timeOf(id)));
  schedule(keys, name, everyMs, at, isHeldTimer(keys, id));
}

/** Makes the stored recurrences match the declared ones. Writes nothing if they do. */
export function setRecurrences(keys: Keys, periods: Periods, now: number): void {
  const unscheduled = new Map(periods);
  const overdue = new Map<string, number>();
  const held = new Set<string>();
  for (const [key, id] of keys.scan(RECURRING_PREFIX, endOfPrefix(RECURRING_PREFIX))) {
    const name = key.slice(RECURRING_PREFIX.length);
    const hasTimer = keys.get(TIMER_PREFIX + id) !== null;
    const isCurrent = hasTimer && recurrenceOf(keys, id)?.[1] === unscheduled.get(name);
    if (isCurrent && unscheduled.delete(name)) continue;
    // A change of the period must not skip a run that is already due.
    if (hasTimer && timeOf(id) <= now) overdue.set(name, timeOf(id));
    keys.set(key, null);
    keys.set(TIMER_PREFIX + id, null);
    if (removeHold(keys, id)) held.add(name);
  }
  for (const [name, everyMs] of unscheduled) {
    schedule(keys, name, everyMs, overdue.get(name) ?? nextMultiple(everyMs, now), held.has(name));
  }
}

export function nextMultiple(everyMs: number, after: number): number {
  return (Math.floor(after / everyMs) + 1) * everyMs;
}

function schedule(keys: Keys, name: string, everyMs: number, at: number, isHeld: boolean): void {
  const id = `${paddedTime(at)}-every-${everyMs}-${name}`;
  keys.set(TIMER_PREFIX + id, JSON.stringify([name]));
  keys.set(RECURRING_PREFIX + name, id);
  if (isHeld) addHold(keys, id);
}

/** Returns the call that makes the stored recurrences match the declared ones; `null` if they do. */
export function recurrenceCall(rows: Rows, periods: Periods = []): MaintenanceCall | null {
  const trial = new Workspace(rows, true, Infinity);
  setRecurrences(trial, periods, 0);
  return trial.writes.length === 0 ? null : maintenanceCall(".recurring", periods);
}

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
