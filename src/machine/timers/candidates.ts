// Finds the rows that a call of `.timers` may select, from its cursor on.
import { endOfDue, HOLD_PREFIX, KEPT_PREFIX } from "./timer_rows.ts";
import { ACTION_PREFIX, idIn, QUEUE_PREFIX, queueOf } from "../actions/rows.ts";
import { RetryingActions } from "../actions/retrying.ts";
import type { Contents } from "../../store/rows/contents.ts";
import type { Item, Keys } from "../program.ts";
import { FAILED_PREFIX, TIMER_PREFIX } from "../machine_keys.ts";
import { endOfPrefix } from "../../common/key_order.ts";
import { SharedClaims } from "../actions/shared_claims.ts";
import { countWithPrefix, foldersIn } from "../run/key_counts.ts";
import { countHeld } from "./backlogs.ts";

export type Selection = Readonly<Partial<Record<"id" | "name" | "state" | "kind" | "after", string>>>;
/** A row, and the `after` that continues behind it. */
export type Candidate = readonly [key: string, value: string, cursor: string];

/**
 * Failed timers come last, so that the pages miss none that fails meanwhile, and retry none twice. For the same reason,
 * a command takes only failed actions from their queues: any other could move to a later place while the pages go on.
 * A query without `kind` keeps the order of the IDs. Only a query has `contents`.
 */
export function* candidates(keys: Keys, selection: Selection, now: number, contents?: Contents): Generator<Candidate> {
  const isQuery = contents !== undefined;
  const { id, state = "all", kind, after = "" } = selection;
  const isInQueues = after.startsWith(QUEUE_PREFIX);
  for (const prefix of [TIMER_PREFIX, ACTION_PREFIX, FAILED_PREFIX, KEPT_PREFIX]) {
    const hasActions = prefix === ACTION_PREFIX;
    if (kind !== undefined && (kind === "action") !== hasActions) continue;
    if (!hasActions && !mayHaveState(keys, prefix, state)) continue;
    const mayUseQueues = id === undefined &&
      (isQuery ? state !== "all" && kind !== undefined : state === "failed");
    if (mayUseQueues && isInQueues && prefix === TIMER_PREFIX) continue;
    const areAllQueued = (): boolean => state === "failing" || countHeld(keys) === 0;
    if (mayUseQueues && hasActions && (isInQueues || (after < prefix && areAllQueued()))) {
      yield* queued(keys, { ...selection, after: isInQueues ? after : "" }, now, contents);
      continue;
    }
    const isTimed = isQuery && id === undefined && prefix === TIMER_PREFIX;
    const start = isTimed && state === "pending" ? endOfDue(prefix, now) : prefix + (id ?? "");
    const end = id !== undefined ? `${start}\0` : isTimed && state === "waiting" ? endOfDue(prefix, now) : null;
    for (const [key, value] of rowsIn(keys, start, end ?? endOfPrefix(prefix), after)) yield [key, value, key];
  }
}

/** Returns whether any of the timers under a prefix may be in a state. */
function mayHaveState(keys: Keys, prefix: string, state: string): boolean {
  if (state === "held") return keys.scan(HOLD_PREFIX, endOfPrefix(HOLD_PREFIX), 1).length > 0;
  return state === "all" || (prefix === TIMER_PREFIX ? ["pending", "waiting"] : ["failed", "failing"]).includes(state);
}

function* rowsIn(keys: Keys, start: string, end: string, after: string): Generator<Item> {
  let [row] = keys.scan(after < start ? start : `${after}\0`, end, 1);
  for (; row !== undefined; [row] = keys.scan(`${row[0]}\0`, end, 1)) yield row;
}

/** Yields the actions in one state without passing the others. */
function* queued(
  keys: Keys,
  { name, state, after = "" }: Selection,
  now: number,
  contents?: Contents,
): Generator<Candidate> {
  const names = [...foldersIn(keys, QUEUE_PREFIX)].filter((stored) => stored === (name ?? stored));
  for (const name of state === "failed" ? names.reverse() : names) {
    const cursors = state === "failed"
      ? failedKeys(keys, name, after)
      : state === "failing"
      ? failingKeys(keys, contents!, name, after)
      : queueKeys(keys, name, state, after, now);
    for (const cursor of cursors) {
      const key = ACTION_PREFIX + idIn(cursor);
      const value = keys.get(key);
      if (value !== null) yield [key, value, cursor];
    }
  }
}

/** The latest failure comes first, so that an action that is retried and fails again is behind the cursor. */
function* failedKeys(keys: Keys, name: string, after: string): Generator<string> {
  const prefix = queueOf(name, "failed");
  const end = endOfPrefix(prefix);
  const before = (key: string) => keys.scan(prefix, key, 1, true)[0]?.[0];
  for (let key = before(after !== "" && after < end ? after : end); key !== undefined; key = before(key)) yield key;
}

/**
 * Those that are being retried come first. They have no queue, so their cursors name one that sorts before `failed`.
 */
function* failingKeys(keys: Keys, contents: Contents, name: string, after: string): Generator<string> {
  const retrying = `${QUEUE_PREFIX}${name}/attempted/`;
  // A live query notices changes only in the ranges that it has read.
  countWithPrefix(keys, ACTION_PREFIX);
  if (after < endOfPrefix(retrying)) {
    for (const id of RetryingActions.of(contents).ids(name, after < retrying ? "" : idIn(after))) yield retrying + id;
  }
  const failed = queueOf(name, "failed");
  for (const [key] of rowsIn(keys, failed, endOfPrefix(failed), after)) yield key;
}

function* queueKeys(
  keys: Keys,
  name: string,
  state: string | undefined,
  after: string,
  now: number,
): Generator<string> {
  if (state === "running") {
    const ids = new SharedClaims(keys).of(name).flatMap(({ at, ids }) => at > now ? ids : []);
    yield* [...new Set(ids)].map((id) => queueOf(name, "pending") + id).filter((key) => key > after).sort();
  }
  for (const queue of ["pending", "running", "suspect"] as const) {
    const prefix = queueOf(name, queue);
    const due = endOfDue(prefix, now);
    const rows = state === "waiting"
      ? rowsIn(keys, prefix, due, after)
      : state === (queue === "pending" ? queue : "running")
      ? rowsIn(keys, due, endOfPrefix(prefix), after)
      : [];
    for (const [key] of rows) yield key;
  }
}
