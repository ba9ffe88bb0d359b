// Prepares the actions and timers of a machine's backup for the cluster that gets them.
import {
  type Action,
  ACTION_PREFIX,
  addAction,
  parseAction,
  QUEUE_PREFIX,
  RESULT_PREFIX,
} from "../machine/actions/rows.ts";
import { parseShared, SHARED_PREFIX, type SharedClaim, underClaim } from "../machine/actions/shared_claims.ts";
import { ALL_TIMERS, KEPT_PREFIX, RECURRING_PREFIX } from "../machine/timers/timer_rows.ts";
import { FAILED_PREFIX, TIMER_PREFIX } from "../machine/machine_keys.ts";
import { roughly } from "../protocol/diagnostic.ts";
import type { Item, Items } from "./item.ts";
import { ClockCorrection } from "./clock_correction.ts";
import { Spool } from "./spool.ts";

export interface WorkOptions {
  /** The time of the cluster that gets the items. */
  readonly now: number;
  readonly holdActions?: boolean | undefined;
  warn(text: string): void;
}

/** How many actions of one name will run, and how many are held. Failed ones are neither. */
export type ActionCounts = { readonly name: string; runnable: number; held: number };

export interface RestoredWork extends Items, Disposable {
  readonly actions: readonly ActionCounts[];
}

export function isWorkKey(key: string): boolean {
  return [ALL_TIMERS, QUEUE_PREFIX, RESULT_PREFIX, SHARED_PREFIX].some((prefix) => key.startsWith(prefix));
}

export function actionOf({ key, value }: Item): Action | null {
  return key.startsWith(ACTION_PREFIX) ? parseAction(key.slice(ACTION_PREFIX.length), value) : null;
}

export function isRunnable(action: Action | null): boolean {
  return action !== null && action.state !== "failed" && !action.held;
}

/** Returns the items with their actions held if that is wanted, and with a wrong clock corrected. */
export function restoredWork(source: Items, options: WorkOptions): RestoredWork {
  const { now, holdActions = false, warn } = options;
  // The shared claims come before the records of their actions.
  const claims = new Map<string, SharedClaim>();
  const trueActionOf = (item: Item): Action | null => {
    const action = actionOf(item);
    return action && underClaim(action, claims.get(action.id));
  };
  const clock = new ClockCorrection(now);
  const counts = new Map<string, ActionCounts>();
  const nextRuns: Item[] = [];
  for (const item of source.items()) {
    // The collections come after all timers and actions, and need not be read.
    if (item.key > KEPT_PREFIX && !item.key.startsWith(KEPT_PREFIX)) break;
    if (item.key.startsWith(RECURRING_PREFIX)) nextRuns.push(item);
    const [prefix, id] = splitTimerKey(item.key) ?? [];
    if (id !== undefined) clock.observeTimer(id, prefix !== TIMER_PREFIX);
    const claim = item.key.startsWith(SHARED_PREFIX) ? parseShared(item.key, item.value) : undefined;
    for (const id of claim?.ids ?? []) claims.set(id, claim!);
    const action = trueActionOf(item);
    if (action !== null) clock.observeAction(action);
    if (action === null || action.state === "failed") continue;
    const [name] = action.call;
    if (!counts.has(name)) counts.set(name, { name, runnable: 0, held: 0 });
    counts.get(name)![holdActions || action.held ? "held" : "runnable"]++;
  }
  for (const { key, value: id } of nextRuns.filter(({ value }) => clock.seemsSkipped(value))) {
    warn(
      `warning: the next run of ${key.slice(RECURRING_PREFIX.length)} is more than one period ahead. If a wrong ` +
        `clock is the cause, and not a skipped run, remove ${key} and ${TIMER_PREFIX}${id} from the file, and load it again`,
    );
  }
  if (clock.leadMs > 0) {
    warn(
      `warning: the old cluster's time was about ${roughly(clock.leadMs)} ahead. Recurring commands, and the actions ` +
        "that are known to have been due, do not wait for it. Other actions and timers keep their dates: see paxos machine",
    );
  }
  const actions = [...counts.values()];
  const isChanged = clock.leadMs > 0 || (holdActions && actions.length > 0);
  if (!isChanged) return { ...source, items: () => source.items(), actions, [Symbol.dispose]() {} };
  // A new time gives a row another place in the order of keys.
  const sorted = new Spool<readonly [key: string, value: string, rest: Omit<Item, "key" | "value">]>();
  for (const item of source.items()) {
    rewrite(item, trueActionOf(item), clock, holdActions, ({ key, value, ...rest }) => sorted.add([key, value, rest]));
  }
  const items = () => sorted.latest().map(([key, value, rest]) => ({ key, value, ...rest }));
  const count = items().reduce((count) => count + 1, 0);
  return { ...source, count, items, actions, [Symbol.dispose]: () => sorted[Symbol.dispose]() };
}

/** Drops the queue rows and shared claims, because each action gets rows of its own for its state. */
function rewrite(
  item: Item,
  action: Action | null,
  clock: ClockCorrection,
  holdActions: boolean,
  add: (item: Item) => void,
): void {
  const { key, value } = item;
  const [prefix, id] = splitTimerKey(key) ?? [];
  if (action !== null) {
    const hold = holdActions && isRunnable(action) && { held: true } as const;
    addAction({ set: (key, value) => add({ key, value }) }, { ...clock.correctAction(action), ...hold });
  } else if (id !== undefined) add({ ...item, key: prefix + clock.correctTimer(id, prefix !== TIMER_PREFIX) });
  else if (key.startsWith(RECURRING_PREFIX) || key.startsWith(RESULT_PREFIX)) {
    add({ ...item, value: clock.correctTimer(value, false) });
  } else if (!key.startsWith(QUEUE_PREFIX) && !key.startsWith(SHARED_PREFIX)) add(item);
}

function splitTimerKey(key: string): readonly [prefix: string, id: string] | null {
  const prefix = [TIMER_PREFIX, FAILED_PREFIX, KEPT_PREFIX].find((prefix) => key.startsWith(prefix));
  return prefix === undefined ? null : [prefix, key.slice(prefix.length)];
}
