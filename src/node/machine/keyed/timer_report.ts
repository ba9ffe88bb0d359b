// Reports the timers that have failed or cannot run. Callers without rights on keys may read a status, so it has the
// names of commands, but neither arguments nor errors.
import type { Store } from "../../state/store/store.ts";
import type { Activity } from "../../protocol/activity.ts";
import { DROPPED_KEY, FAILED_PREFIX, TIME_DIGITS, TIMER_PREFIX, timersIn } from "../replicated/timer_rows.ts";
import type { KeyedNode } from "../runtime_node.ts";
import type { TimerReport } from "../../protocol/responses.ts";
import { droppedIn } from "../replicated/failed_timers.ts";
import { endOfPrefix } from "../../state/store/key_order.ts";
import { timerOf } from "../replicated/timer_calls.ts";

/** How many failed timers are read for the names of their commands. */
const SAMPLED_ROWS = 20;
/** A status must fit in a datagram. */
const MAX_NAMES = 5;
const MAX_NAME_LENGTH = 100;

const shortened = (name: unknown): string =>
  typeof name === "string" ? name.slice(0, MAX_NAME_LENGTH).toWellFormed() : "(invalid)";

/** Returns `null` without the store. `waiting` has the reason for each command whose due timers cannot run. */
export function timerReport(state: KeyedNode["state"], waiting: ReadonlyMap<string, string>): TimerReport | null {
  const { store, rules, now, runner: { program } } = state;
  if (store === null) return null;
  const oldest = Iterator.from(store.rows.withPrefix(FAILED_PREFIX)).take(SAMPLED_ROWS);
  const unscheduled = rules.hasBuiltIns ? [] : program.recurring ?? [];
  return {
    failed: store.contents.failedTimers.count,
    dropped: droppedIn(store.rows.get(DROPPED_KEY)?.[1]),
    names: [...new Set(oldest.map((row) => shortened(timerOf(row, now).call[0])))].slice(0, MAX_NAMES),
    waiting: [...waiting, ...unscheduled.map(([name]) => [name, "protocol"] as const)]
      .slice(0, MAX_NAMES).map(([name, reason]) => ({ name: shortened(name), reason })),
  };
}

export function timerActivity({ rows, contents }: Store, now: number): Activity["timers"] {
  const endOfDue = rows.rank(TIMER_PREFIX + String(Math.floor(now) + 1).padStart(TIME_DIGITS, "0"));
  const [oldest] = timersIn(rows);
  return {
    pending: rows.rank(endOfPrefix(TIMER_PREFIX)) - endOfDue,
    overdue: endOfDue - rows.rank(TIMER_PREFIX),
    overdue_ms: Math.max(now - (oldest?.[0] ?? now), 0),
    failed: contents.failedTimers.count,
  };
}
