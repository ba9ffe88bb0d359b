// Prepares the actions and timers of a machine's backup for the cluster that gets them.
//
// What may have run since the backup is held. A held action waits for an operator. A held timer runs, because the data
// needs it, but all that it schedules is held too.
import { endOfPrefix } from "../common/key_order.ts";
import {
  type Action,
  ACTION_PREFIX,
  addAction,
  parseAction,
  QUEUE_PREFIX,
  RESULT_PREFIX,
} from "../machine/actions/rows.ts";
import { parseShared, SHARED_PREFIX, type SharedClaim, underClaim } from "../machine/actions/shared_claims.ts";
import { parseLayout } from "../machine/deploys/layout.ts";
import { timerOf } from "../machine/timers/timer_calls.ts";
import {
  addHold,
  ALL_TIMERS,
  HOLD_PREFIX,
  KEPT_PREFIX,
  MIGRATION,
  RECURRING_PREFIX,
  SALT_KEY,
  timeOf,
} from "../machine/timers/timer_rows.ts";
import { FAILED_PREFIX, LAYOUT_KEY, MACHINE_PREFIX, TIMER_PREFIX } from "../machine/machine_keys.ts";
import { roughly } from "../protocol/diagnostic.ts";
import type { Item, Items } from "./item.ts";
import { ClockCorrection, hasBegun } from "./clock_correction.ts";
import { Spool } from "./spool.ts";

export interface WorkOptions {
  /** The time of the cluster that gets the items. */
  readonly now: number;
  /** What to hold besides that which the source holds. `due` is all that may have run by `now`. */
  readonly holds: "nothing" | "due" | "all";
  /** Whether the nodes have a later version than the items. */
  readonly migrates?: boolean;
  /** The value of `SALT_KEY` if the source has work, and no such key. With `null`, the result has none. */
  readonly salt?: string | null | undefined;
  warn(text: string): void;
}

/** How many actions of one name will run, and how many are held. A failed one counts only if it is held. */
type ActionCounts = { readonly name: string; runnable: number; held: number };

export interface WorkCounts {
  readonly actions: readonly ActionCounts[];
  /** The number of held timers for each command. */
  readonly timers: ReadonlyMap<string, number>;
}

export interface RestoredWork extends Items, WorkCounts, Disposable {}

/** Nodes do not report that the cluster time is ahead of their clocks by less than this. */
const CLOCK_ERROR_MS = 5000;

/** The machine's own rows lie between its header and this key, and its collections follow. */
export const END_OF_OWN_ROWS = endOfPrefix(`${MACHINE_PREFIX}.`);

export function isWorkKey(key: string): boolean {
  return key.startsWith(ALL_TIMERS) || key.startsWith(RESULT_PREFIX);
}

/** Returns the items with their work held, and with a wrong clock corrected. */
export function restoredWork(source: Items, options: WorkOptions): RestoredWork {
  const { now } = options;
  const dueBy = now + CLOCK_ERROR_MS;
  const clock = observeClock(source, options);
  // If the two clocks disagree, nothing shows how far the old cluster has got.
  const holds = options.holds === "due" && clock.leadMs > 0 ? "all" : options.holds;
  const isToHold = (mayHaveRun: boolean): boolean => holds === "all" || (holds === "due" && mayHaveRun);
  const actions = new Map<string, ActionCounts>();
  const timers = new Map<string, number>();
  const marks = new Set<string>();
  // A new time gives a row another place in the order of keys.
  const sorted = new Spool<readonly [key: string, value: string, rest?: Omit<Item, "key" | "value">]>();
  const set = (key: string, value: string): void => sorted.add([key, value]);
  let migrates = options.migrates;
  let replaced = 0;
  let salt: string | null | undefined;

  function addRestoredAction(action: Action): void {
    const held = action.held || isToHold(hasBegun(action) || action.at <= dueBy) || undefined;
    addAction({ set }, { ...clock.correctAction(action), held });
    if (!held && action.state === "failed") return;
    const [name] = action.call;
    if (!actions.has(name)) actions.set(name, { name, runnable: 0, held: 0 });
    actions.get(name)![held ? "held" : "runnable"]++;
  }

  function addRestoredTimer({ key, value }: Item, prefix: string, id: string): void {
    const hasFailed = prefix !== TIMER_PREFIX;
    const newId = clock.correctTimer(id, hasFailed);
    set(prefix + newId, value);
    if (!marks.has(id) && !isToHold(hasFailed || timeOf(id) <= dueBy)) return;
    addHold({ set }, newId);
    const name = String(timerOf([key, value], now).call[0]);
    timers.set(name, (timers.get(name) ?? 0) + 1);
  }

  for (const [item, action] of ownRows(source)) {
    const { key, value, ...rest } = item;
    const timer = splitTimerKey(key);
    replaced++;
    if (key === LAYOUT_KEY) migrates ||= parseLayout(value).steps.length > 0;
    if (isWorkKey(key)) salt ??= options.salt;
    // Queue rows, shared claims and marks are dropped, because each action and timer gets the rows for its state.
    if (action !== null) addRestoredAction(action);
    else if (timer !== null) addRestoredTimer(item, ...timer);
    else if (key.startsWith(HOLD_PREFIX)) marks.add(key.slice(HOLD_PREFIX.length));
    else if (key === SALT_KEY) salt = value;
    else if (key.startsWith(RECURRING_PREFIX) || key.startsWith(RESULT_PREFIX)) {
      set(key, clock.correctTimer(value, false));
    } else if (!key.startsWith(QUEUE_PREFIX) && !key.startsWith(SHARED_PREFIX)) sorted.add([key, value, rest]);
  }
  if (salt && options.salt !== null) set(SALT_KEY, salt);
  if (migrates && (isToHold(true) || marks.has(MIGRATION))) addHold({ set }, MIGRATION);

  function* items(): Generator<Item, void> {
    for (const item of source.items()) {
      if (!isOwnRow(item.key)) yield item;
      if (item.key === MACHINE_PREFIX) yield* sorted.latest().map(([key, value, rest]) => ({ key, value, ...rest }));
    }
  }
  const count = sorted.latest().reduce((count) => count + 1, source.count - replaced);
  return {
    ...source,
    count,
    items,
    actions: [...actions.values()],
    timers,
    [Symbol.dispose]: () => sorted[Symbol.dispose](),
  };
}

function isOwnRow(key: string): boolean {
  return key > MACHINE_PREFIX && key < END_OF_OWN_ROWS;
}

/** Yields the machine's own rows. With the record of an action, it yields that action in its true state. */
function* ownRows(source: Items): Generator<readonly [Item, Action | null], void> {
  // The shared claims come before the records of their actions.
  const claims = new Map<string, SharedClaim>();
  for (const item of source.items()) {
    const { key, value } = item;
    if (key >= END_OF_OWN_ROWS) return;
    if (!isOwnRow(key)) continue;
    const claim = key.startsWith(SHARED_PREFIX) ? parseShared(key, value) : undefined;
    for (const id of claim?.ids ?? []) claims.set(id, claim!);
    const action = key.startsWith(ACTION_PREFIX) ? parseAction(key.slice(ACTION_PREFIX.length), value) : null;
    yield [item, action && underClaim(action, claims.get(action.id))];
  }
}

/** Warns if the old cluster's time was ahead, or may have been. */
function observeClock(source: Items, { now, warn }: WorkOptions): ClockCorrection {
  const clock = new ClockCorrection(now);
  const nextRuns: Item[] = [];
  for (const [item, action] of ownRows(source)) {
    if (item.key.startsWith(RECURRING_PREFIX)) nextRuns.push(item);
    const [prefix, id] = splitTimerKey(item.key) ?? [];
    if (id !== undefined) clock.observeTimer(id, prefix !== TIMER_PREFIX);
    if (action !== null) clock.observeAction(action);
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
  return clock;
}

function splitTimerKey(key: string): readonly [prefix: string, id: string] | null {
  const prefix = [TIMER_PREFIX, FAILED_PREFIX, KEPT_PREFIX].find((prefix) => key.startsWith(prefix));
  return prefix === undefined ? null : [prefix, key.slice(prefix.length)];
}
