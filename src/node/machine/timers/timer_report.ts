// Reports the timers that have failed or cannot run. Callers without rights on keys may read a status, so it has the
// names of commands, but neither arguments nor errors.
import type { Store } from "../../state/store/store.ts";
import type { Activity } from "../../protocol/activity.ts";
import { DROPPED_KEY, KEPT_PREFIX } from "./replicated/timer_rows.ts";
import { FAILED_PREFIX, TIMER_PREFIX } from "../../state/machine_keys.ts";
import type { KeyedNode } from "../runtime_node.ts";
import type { TimerReport } from "../../protocol/responses.ts";
import { droppedIn } from "./replicated/failed_timers.ts";
import { timerOf } from "./replicated/timer_calls.ts";
import { ACTION_PREFIX, QUEUE_PREFIX } from "../actions/replicated/rows.ts";
import { actionBacklogs } from "../actions/backlogs.ts";
import { backlogOf, countWithPrefix, sumOfBacklogs } from "./backlogs.ts";

/** How many failed timers are read for the names of their commands. */
const SAMPLED_ROWS = 20;
/** A status must fit in a datagram. */
const MAX_NAMES = 5;
const MAX_NAME_LENGTH = 100;
/** An action is reported as unclaimed once it has been due for this long. Restarting its workers takes less time. */
const UNCLAIMED_MS = 60_000;

const shortened = (name: unknown): string =>
  typeof name === "string" ? name.slice(0, MAX_NAME_LENGTH).toWellFormed() : "(invalid)";

/** Returns `null` if there is no store. `waiting` has the reason for each command whose due timers cannot run. */
export function timerReport({ state, time }: KeyedNode, waiting: ReadonlyMap<string, string>): TimerReport | null {
  const { store, rules, now, runner: { program } } = state;
  if (store === null) return null;
  const actions = [...actionBacklogs(store, time.forQuery)];
  const oldest = [KEPT_PREFIX, FAILED_PREFIX].flatMap((
    prefix,
  ) => [...Iterator.from(store.rows.withPrefix(prefix)).take(SAMPLED_ROWS)]);
  const names = [
    ...actions.filter(({ failed }) => failed > 0).map(({ name }) => name),
    ...oldest.map((row) => timerOf(row, now).call[0]),
  ];
  const unscheduled = rules.hasBuiltIns ? [] : program.recurring ?? [];
  const unclaimed = actions.filter(({ overdueMs }) => overdueMs >= UNCLAIMED_MS);
  // Every action has a queue row unless it is held.
  const held = countWithPrefix(store, ACTION_PREFIX) - countWithPrefix(store, QUEUE_PREFIX);
  return {
    ...(held > 0 && { held }),
    failed: countFailures(store, actions),
    dropped: droppedIn(store.rows.get(DROPPED_KEY)?.[1]),
    names: [...new Set(names.map(shortened))].slice(0, MAX_NAMES),
    waiting: [
      ...waiting,
      ...unscheduled.map(([name]) => [name, "protocol"] as const),
      ...unclaimed.map(({ name }) => [name, "no_worker"] as const),
    ].slice(0, MAX_NAMES).map(([name, reason]) => ({ name: shortened(name), reason })),
  };
}

export function timerActivity(store: Store, now: number): Activity["timers"] {
  const actions = [...actionBacklogs(store, now)];
  const { pending, overdue, overdueMs } = sumOfBacklogs([backlogOf(store, TIMER_PREFIX, now), ...actions]);
  return { pending, overdue, overdue_ms: overdueMs, failed: countFailures(store, actions) };
}

function countFailures(store: Store, actions: readonly { readonly failed: number }[]): number {
  const timers = store.contents.failedTimers.count + countWithPrefix(store, KEPT_PREFIX);
  return actions.reduce((sum, { failed }) => sum + failed, timers);
}
