// The IDs of actions. Workers give them to other services as idempotency keys.
import { fnv1a } from "../../common/hash.ts";
import type { CommandPlace } from "../../store/state_machine.ts";
import { Random } from "../define/random.ts";
import { TIMER_PREFIX } from "../machine_keys.ts";
import { timeOf } from "../timers/timer_rows.ts";

const FINAL_UUID = /[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[\da-f]{4}-[\da-f]{12}$/;

const hex = (number: number, digits: number): string => (number % 16 ** digits).toString(16).padStart(digits, "0");

/**
 * Returns a UUID of version 7. After the time, it has the place of the call, so that actions queue up as they were
 * scheduled. The rest tells clusters apart, which may use one account of the other service.
 */
export function actionId({ instanceNumber, position, now }: CommandPlace, count: number, call: string): string {
  const rest = hex(count, 4) + hex(new Random(instanceNumber, fnv1a(call)).below(2 ** 32), 8);
  return uuidAt(now, `${hex(instanceNumber, 3)}-8${hex(position, 3)}-${rest}`);
}

/**
 * Returns a UUID of version 7 for what a timer schedules. It is the same if the timer runs again after a restore,
 * unless `content` differs. If the timer's ID ends with a UUID, only that counts: it is the ID of the action whose
 * result the timer records, or was derived by the timer that has scheduled this one.
 */
export function derivedId(timerKey: string, count: number, content: unknown): string {
  const timerId = timerKey.slice(TIMER_PREFIX.length);
  const origin = FINAL_UUID.exec(timerId)?.[0] ?? timerId;
  const text = JSON.stringify([count, content]);
  // Many timers can have the same time and call, so one hash of 32 bits would not keep their actions apart.
  const random = new Random(fnv1a(origin + text), fnv1a(text + origin));
  const digits = (length: number): string => hex(random.below(16 ** length), length);
  return uuidAt(timeInId(origin) || timeOf(timerId), `${hex(count, 3)}-8${digits(3)}-${digits(6)}${digits(6)}`);
}

function uuidAt(at: number, rest: string): string {
  const time = hex(Math.max(Math.floor(at), 0), 12);
  return `${time.slice(0, 8)}-${time.slice(8)}-7${rest}`;
}

/** Reads the time in a UUID of version 7. Returns 0 for any other ID. */
export function timeInId(id: string): number {
  return /^[\da-f]{8}-[\da-f]{4}-7/.test(id) ? parseInt(id.slice(0, 8) + id.slice(9, 13), 16) : 0;
}
