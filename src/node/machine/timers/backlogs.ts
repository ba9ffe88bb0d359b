// Counts a machine's timers and actions by the ranks of their keys, so that no count has to scan the rows.
import { endOfPrefix } from "../../state/store/key_order.ts";
import type { Store } from "../../state/store/store.ts";
import { paddedTime, timeOf } from "./replicated/timer_rows.ts";

export type Backlog = Readonly<{ pending: number; overdue: number; overdueMs: number }>;

/** Measures the rows whose keys have a time after this prefix. */
export function backlogOf({ rows }: Store, prefix: string, now: number): Backlog {
  const endOfDue = rows.rank(prefix + paddedTime(Math.floor(now) + 1));
  const overdue = endOfDue - rows.rank(prefix);
  const [oldest] = rows.from(prefix);
  const overdueMs = overdue === 0 ? 0 : now - timeOf(oldest![0].slice(prefix.length));
  return { pending: rows.rank(endOfPrefix(prefix)) - endOfDue, overdue, overdueMs };
}

export function sumOfBacklogs(backlogs: readonly Backlog[]): Backlog {
  return backlogs.reduce((a, b) => ({
    pending: a.pending + b.pending,
    overdue: a.overdue + b.overdue,
    overdueMs: Math.max(a.overdueMs, b.overdueMs),
  }));
}

export function countWithPrefix({ rows }: Store, prefix: string): number {
  return rows.rank(endOfPrefix(prefix)) - rows.rank(prefix);
}
