// An action is a call that a worker runs, outside the nodes. It has a record under its ID, which never changes, and an
// empty row in the queue for its name and state, unless it is held. Neither row is under `TIMER_PREFIX`, where nodes
// look for due timers.
import { tryParse } from "../../common/json.ts";
import type { Keys } from "../program.ts";
import { MACHINE_PREFIX } from "../machine_keys.ts";
import { ALL_TIMERS, paddedTime } from "../timers/timer_rows.ts";

export const ACTION_PREFIX = `${ALL_TIMERS}_actions/`;
export const QUEUE_PREFIX = `${MACHINE_PREFIX}.actions/`;
/**
 * Maps the ID of a finished action to the ID of the timer with its result. The timer's ID starts with a time, so it
 * cannot be derived from the action's.
 */
export const RESULT_PREFIX = `${MACHINE_PREFIX}.results/`;

/**
 * A `suspect` is running too, but if its claim lapses, it must not share a worker with another suspect. The first three
 * names have the same length, so that claiming and renewing need no space in a full store.
 */
const STATES = ["pending", "running", "suspect", "failed"] as const;

export type ActionState = typeof STATES[number];

/** Lapsed claims come first, so that a backlog does not add to their delay. */
export const CLAIMABLE_STATES: readonly ActionState[] = ["suspect", "running", "pending"];

interface ActionRecord {
  /** `[NAME, ARGUMENT, { version }]`, as in a timer that states its version. */
  readonly call: readonly [name: string, ...rest: unknown[]];
  readonly state: ActionState;
  /** When it is due, when its claim lapses, or when it has failed. */
  readonly at: number;
  /** How many attempts may still begin. It counts down, so that a claim never makes the record longer. */
  readonly left: number;
  readonly attempts: number;
  readonly retryMs: number;
  /** Changes whenever a claim begins or is given up. */
  readonly token: string;
  /** Why the last attempt has failed. */
  readonly error?: string | undefined;
  /** When a timer has scheduled it. The ID of any other action has that time. */
  readonly scheduledAt?: number;
  /** Set after a restore, so that no worker claims the action until an operator releases it. */
  readonly held?: true | undefined;
}

export interface Action extends ActionRecord {
  readonly id: string;
  /** Set while its claim is in a shared row: the key of that row, and of its own in the queue. It is never stored. */
  readonly shared?: Readonly<{ key: string; queueKey: string }> | undefined;
}

/** Names are restricted because they become part of keys, and of the prefixes that HTTP tokens have rights to. */
export function isActionName(name: unknown): name is string {
  return typeof name === "string" && /^[a-zA-Z][\w-]{0,99}$/.test(name);
}

export function isRunning({ state }: ActionRecord): boolean {
  return state === "running" || state === "suspect";
}

/** Returns the prefix of a queue's rows, which continue with `TIME/ID`. */
export function queueOf(name: string, state: ActionState): string {
  return `${QUEUE_PREFIX}${name}/${state}/`;
}

export function queueKeyOf({ call: [name], state, at, id }: Action): string {
  return `${queueOf(name, state)}${paddedTime(at)}/${id}`;
}

export function idIn(queueKey: string): string {
  return queueKey.slice(queueKey.lastIndexOf("/") + 1);
}

/** Returns `null` unless the text is a record. A restore can write any value. */
export function parseAction(id: string, text: string | null): Action | null {
  const record = Object(text && tryParse(text));
  const { call, state, at, left, attempts, retryMs } = record;
  const isValid = Array.isArray(call) && isActionName(call[0]) && STATES.includes(state) &&
    [at, left, attempts, retryMs].every(Number.isSafeInteger);
  if (!isValid) return null;
  record.id = id;
  record.shared = undefined;
  return record;
}

export function readAction(keys: Keys, id: string): Action | null {
  return parseAction(id, keys.get(ACTION_PREFIX + id));
}

export function addAction(keys: { set(key: string, value: string): unknown }, action: Action): void {
  const { id, shared: _, ...record } = action;
  keys.set(ACTION_PREFIX + id, JSON.stringify(record));
  if (!action.held) keys.set(queueKeyOf(action), "");
}

export function updateAction(keys: Keys, action: Action, change: Partial<ActionRecord>): void {
  const { id, shared } = action;
  keys.set(shared?.queueKey ?? queueKeyOf(action), null);
  if (shared !== undefined) {
    const rest = keys.peek(shared.key)?.replace(` ${id}`, "");
    keys.set(shared.key, rest?.includes(" ") ? rest : null);
  }
  addAction(keys, { ...action, ...change });
}

export function deleteAction(keys: Keys, id: string, action: Action | null = readAction(keys, id)): void {
  if (action !== null) keys.set(action.shared?.queueKey ?? queueKeyOf(action), null);
  keys.set(ACTION_PREFIX + id, null);
}
