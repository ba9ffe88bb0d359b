// A timer is an item of a machine, so logs, transfers and backups carry it. Its value is the command, and its ID
// starts with its time.
import type { DueTimer, Write } from "../../store/operations.ts";
import { fromJson, tryParse } from "../../common/json.ts";
import type { Item, Keys } from "../program.ts";
import { FAILED_PREFIX, MACHINE_PREFIX, TIMER_PREFIX } from "../machine_keys.ts";
import type { Rows } from "../run/workspace.ts";

/** The failed timers that were to record the results of actions. */
export const KEPT_PREFIX = `${MACHINE_PREFIX}.timers_kept/`;
/** Holds the number of failed timers that release 0.9 or an earlier one has dropped. */
export const DROPPED_KEY = `${MACHINE_PREFIX}.dropped_timers`;
export const RECURRING_PREFIX = `${MACHINE_PREFIX}.recurring/`;

/**
 * The common prefix of the rows that the `.timers` calls show and change. A token needs the right to this prefix for
 * those calls. The right to all of the machine's own calls is not enough.
 */
export const ALL_TIMERS = `${MACHINE_PREFIX}.timers`;

/**
 * Followed by a timer's ID, it marks a timer that a restore has held. The timer runs, but the actions and timers that
 * it schedules are held too. A recurring command passes it on to its next run.
 */
export const HOLD_PREFIX = `${MACHINE_PREFIX}.held/`;
/** Takes the place of a timer's ID in the mark of the migration that follows a restore. */
export const MIGRATION = "migration";
/** In a recovered cluster, holds the ID of the original one, so that timers derive the same IDs for their actions. */
export const SALT_KEY = `${MACHINE_PREFIX}.salt`;

export const TIME_DIGITS = 15;
const RESULT_MARK = "-result-";

/** The characters in a page of timers. At three bytes each, and escaped, they still fit in one transaction. */
const PAGE_LENGTH = 200_000;

export function timeOf(id: string): number {
  return Number(id.slice(0, TIME_DIGITS)) || 0;
}

export function isHeldTimer(keys: Keys, id: string): boolean {
  return keys.peek(HOLD_PREFIX + id) !== null;
}

export function addHold(keys: Pick<Keys, "set">, id: string): void {
  keys.set(HOLD_PREFIX + id, "held");
}

/** Removes the mark of a timer, and returns whether it had one. */
export function removeHold(keys: Keys, id: string): boolean {
  const isHeld = isHeldTimer(keys, id);
  if (isHeld) keys.set(HOLD_PREFIX + id, null);
  return isHeld;
}

export function paddedTime(at: number): string {
  return String(at).padStart(TIME_DIGITS, "0");
}

/** Returns the bound between the due rows and the others, among those whose keys have a time after this prefix. */
export function endOfDue(prefix: string, now: number): string {
  return prefix + paddedTime(Math.floor(now) + 1);
}

/** Returns the key of the timer that records the result of an action. */
export function resultKey(now: number, actionId: string): string {
  return `${TIMER_PREFIX}${paddedTime(now)}${RESULT_MARK}${actionId}`;
}

/** Returns the ID of the action whose result this timer records, if it does. */
export function actionOfResult(timerId: string): string | null {
  return timerId.startsWith(RESULT_MARK, TIME_DIGITS) ? timerId.slice(TIME_DIGITS + RESULT_MARK.length) : null;
}

export function isResultKey(timerKey: string): boolean {
  return actionOfResult(timerKey.slice(TIMER_PREFIX.length)) !== null;
}

/**
 * Returns the timer's key, without its time if it is a result. Each proposer of a report gives the result another time,
 * and one endless result would otherwise count as several, which suspends its command.
 */
export function timelessKey(key: string): string {
  const action = actionOfResult(key.slice(TIMER_PREFIX.length));
  return action === null ? key : resultKey(0, action);
}

/** Deletes a timer, whether it is waiting or has failed, and returns whether it existed. */
export function deleteTimer(keys: Keys, id: string): boolean {
  const key = [TIMER_PREFIX, FAILED_PREFIX, KEPT_PREFIX].map((prefix) => prefix + id)
    .find((key) => keys.get(key) !== null);
  if (key === undefined) return false;
  keys.set(key, null);
  removeHold(keys, id);
  return true;
}

/** Returns the key that a timer has once it has failed. */
function failedKeyOf(id: string): string {
  return (actionOfResult(id) === null ? FAILED_PREFIX : KEPT_PREFIX) + id;
}

/** Yields as many rows as one built-in call handles. */
export function* pageOf<Row extends Item>(rows: Iterable<Row>): Generator<Row, void> {
  let length = 0;
  for (const row of rows) {
    yield row;
    length += row[0].length + row[1].length;
    if (length >= PAGE_LENGTH) return;
  }
}

export function dueTimer(key: string, text: string): DueTimer {
  return { kind: "timer", key, text };
}

/** Yields the timers after a key, earliest first. */
export function* timersIn(rows: Rows, after: string = TIMER_PREFIX): Generator<readonly [at: number, DueTimer], void> {
  for (const [key, value] of rows.from(`${after}\0`)) {
    if (!key.startsWith(TIMER_PREFIX)) return;
    const at = timeOf(key.slice(TIMER_PREFIX.length));
    yield [at, dueTimer(key, value)];
  }
}

/** Adds a version to the JSON of a timer's call. See `timerVersion` in `DeployRecord`. */
export function withVersion(call: string, hasArgument: boolean, version: number | undefined): string {
  if (version === undefined) return call;
  const rest = hasArgument ? [{ version }] : [null, { version, omitted: true }];
  return `${call.slice(0, -1)},${JSON.stringify(rest).slice(1)}`;
}

/** Returns a timer's call as it was scheduled. The result of an action has always stated its version, and keeps it. */
export function withoutVersion(call: readonly unknown[]): readonly unknown[] {
  const { version, omitted, result } = Object(call[2]);
  return version === undefined || result ? call : call.slice(0, omitted ? 1 : 2);
}

/** Returns the value of a timer's or action's row with another call, which is given as JSON. */
export function withCall([key, value]: Item, call: string): string {
  return key.startsWith(TIMER_PREFIX) ? call : JSON.stringify({ ...fromJson<object>(value), call: fromJson(call) });
}

// A timer that has failed keeps its ID, and moves to `FAILED_PREFIX`. Only an operator runs it again.

/** Returns the row that replaces the row of a timer. */
export function failedRow([key, call]: Item, now: number, error: string): Write {
  const value = JSON.stringify({ call: tryParse(call), failed_at: now, error });
  const id = key.slice(TIMER_PREFIX.length);
  return [failedKeyOf(id), value];
}

/** Reads the value of `DROPPED_KEY`. A restore can write any text there. */
export function droppedIn(value: string | null | undefined): number {
  return /^\d{1,15}$/.test(value ?? "") ? Number(value) : 0;
}
