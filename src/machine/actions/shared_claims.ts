// The first attempts that one call begins share a row, which lists their IDs. The actions' own rows still say
// `pending`, so an attempt that succeeds before its first renewal only deletes them. Any other transition takes the
// action off the list, and stores its state in its own rows, which needs no space. A deleted action may stay listed.
import { endOfPrefix } from "../../common/key_order.ts";
import { MACHINE_PREFIX } from "../machine_keys.ts";
import type { Keys } from "../program.ts";
import { type Action, ACTION_PREFIX, queueKeyOf, readAction } from "./rows.ts";

/** The keys continue with `NAME/TOKEN`. A value has the time at which the claims lapse, and the IDs. */
export const SHARED_PREFIX = `${MACHINE_PREFIX}.claims/`;

/** Maximum number of rows for one name. Every claim reads them, and skips their actions in the queue. */
export const MAX_SHARED = 32;

export type SharedClaim = Readonly<{ key: string; token: string; at: number; ids: readonly string[] }>;

export function sharedKey(name: string, token: string): string {
  return `${SHARED_PREFIX}${name}/${token}`;
}

/** Accepts any value, because a restore can write one. */
const timeIn = (value: string): number => Number(/^\d{1,15}(?= )/.exec(value) ?? 0);

export function parseShared(key: string, value: string): SharedClaim {
  return { key, token: key.slice(key.lastIndexOf("/") + 1), at: timeIn(value), ids: value.split(" ").slice(1) };
}

export function writeShared(keys: Keys, key: string, at: number, ids: readonly string[]): void {
  keys.set(key, ids.length === 0 ? null : `${at} ${ids.join(" ")}`);
}

export function isUntried({ state, left, attempts, held }: Action): boolean {
  return state === "pending" && left === attempts && !held;
}

/** Returns the action as it would be stored after a claim of its own. */
export function underClaim(action: Action, claim: SharedClaim | undefined): Action {
  if (claim === undefined || !isUntried(action)) return action;
  const shared = { key: claim.key, queueKey: queueKeyOf(action) };
  return { ...action, state: "running", at: claim.at, left: action.left - 1, token: claim.token, shared };
}

/** The shared claims as they were when a call first read them. Each action may then make one transition. */
export class SharedClaims {
  readonly #ofName = new Map<string, readonly SharedClaim[]>();
  readonly #ofId = new Map<string, SharedClaim>();

  constructor(readonly keys: Keys) {}

  of(name: string): readonly SharedClaim[] {
    let claims = this.#ofName.get(name);
    if (claims !== undefined) return claims;
    const start = sharedKey(name, "");
    const rows = this.keys.scan(start, endOfPrefix(start));
    this.#ofName.set(name, claims = rows.map(([key, value]) => parseShared(key, value)));
    for (const claim of claims) for (const id of claim.ids) this.#ofId.set(id, claim);
    return claims;
  }

  find(name: string, id: string): SharedClaim | undefined {
    this.of(name);
    return this.#ofId.get(id);
  }

  /** Returns a stored action in its true state. */
  resolve(action: Action | null): Action | null {
    return action && underClaim(action, this.find(action.call[0], action.id));
  }
}

/** Returns the claim with this token if it lists the action. Unlike `SharedClaims`, this reads only one row. */
export function findShared(keys: Keys, { id, call: [name] }: Action, token: string): SharedClaim | undefined {
  const key = sharedKey(name, token);
  const value = keys.peek(key);
  return value?.includes(` ${id}`) ? { key, token, at: timeIn(value), ids: [id] } : undefined;
}

/** Returns the actions that are still under the claim, and takes all others off its list. */
export function prune(keys: Keys, claim: SharedClaim): Action[] {
  const actions = [...new Set(claim.ids)].flatMap((id) => readAction(keys, id) ?? [])
    .filter((action) => isUntried(action) && sharedKey(action.call[0], claim.token) === claim.key);
  writeShared(keys, claim.key, claim.at, actions.map(({ id }) => id));
  return actions.map((action) => underClaim(action, claim));
}

/** Deletes the row unless one of its actions still exists. */
export function sweep(keys: Keys, key: string): void {
  const value = keys.peek(key);
  if (value === null || parseShared(key, value).ids.some((id) => keys.peek(ACTION_PREFIX + id) !== null)) return;
  keys.set(key, null);
}
