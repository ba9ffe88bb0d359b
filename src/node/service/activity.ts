// What a state machine is doing, for the metrics and `/status`. It is not part of the node's status, which must fit in
// a datagram.
import type { CallReport, CallType } from "../replica/commands/call_counts.ts";
import { PARTS } from "../replica/context.ts";
import { TIME_DIGITS, TIMER_PREFIX, timersIn } from "../state/keyed/timer_rows.ts";
import { endOfPrefix } from "../state/store/key_order.ts";
import type { ReplicatedValue } from "./replicated_value.ts";

export interface Activity extends Readonly<Record<CallType, readonly CallReport[]>> {
  /** `null` without collections. `overdue_ms` is the delay of the oldest timer. */
  readonly timers: Readonly<Record<"pending" | "overdue" | "overdue_ms" | "failed", number>> | null;
}

/** Returns `null` if the machine has no commands and queries, or the node is from an older copy of the library. */
export function activityOf(
  node: ReplicatedValue,
  isVisible: (type: CallType, name: string) => boolean,
): Activity | null {
  const counts = node[PARTS]?.scheduler?.counts;
  const commands = counts?.report("commands", isVisible) ?? [];
  if (commands.length === 0) return null;
  return { commands, queries: counts.report("queries", isVisible), timers: timersOf(node) };
}

function timersOf({ state: { store, runner }, time, env, health }: ReplicatedValue): Activity["timers"] {
  if (store === null || runner.program === null) return null;
  // Without a quorum the cluster time stands still, but the timers are late all the same.
  const now = health.isInTouch ? time.forQuery : env.wallNow?.() ?? time.forQuery;
  const { rows, contents } = store;
  const endOfDue = rows.rank(TIMER_PREFIX + String(Math.floor(now) + 1).padStart(TIME_DIGITS, "0"));
  const [oldest] = timersIn(rows);
  return {
    pending: rows.rank(endOfPrefix(TIMER_PREFIX)) - endOfDue,
    overdue: endOfDue - rows.rank(TIMER_PREFIX),
    overdue_ms: Math.max(now - (oldest?.[0] ?? now), 0),
    failed: contents.failedTimers.count,
  };
}
