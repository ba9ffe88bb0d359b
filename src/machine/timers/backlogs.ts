// Counts a machine's timers and actions by the ranks of their keys, so that no count has to scan the rows.
import { endOfDue, KEPT_PREFIX, timeOf } from "./timer_rows.ts";
import { ACTION_PREFIX, type ActionState, QUEUE_PREFIX, queueOf } from "../actions/rows.ts";
import { RetryingActions } from "../actions/retrying.ts";
import type { Contents } from "../../store/rows/contents.ts";
import { FAILED_PREFIX, TIMER_PREFIX } from "../machine_keys.ts";
import { endOfPrefix } from "../../common/key_order.ts";
import { dueKeys } from "../actions/worker_calls.ts";
import { SharedClaims } from "../actions/shared_claims.ts";
import { countWithPrefix, foldersIn } from "../run/key_counts.ts";
import type { Keys, Program } from "../program.ts";
import type { Backlog, Backlogs } from "../../protocol/activity.ts";

/** Returns the timers, and each action that is stored or that this node's build declares. */
export function backlogsOf(keys: Keys, contents: Contents, now: number, program: Program | null): Backlogs {
  const { later, due, oldest } = measure(keys, TIMER_PREFIX, now);
  const failed = countWithPrefix(keys, FAILED_PREFIX) + countWithPrefix(keys, KEPT_PREFIX);
  const names = new Set([...foldersIn(keys, QUEUE_PREFIX), ...program?.actions.names ?? []]);
  const retrying = RetryingActions.of(contents);
  return {
    timers: { pending: later, waiting: due, running: 0, failed, waiting_ms: now - oldest },
    actions: [...names].sort().map((name) => ({ name, ...actionBacklog(keys, name, now), ...retrying.count(name) })),
    held: countHeld(keys),
  };
}

/** Every action has a row in a queue, unless it is held or a restore has written an invalid one. */
export function countHeld(keys: Keys): number {
  return Math.max(countWithPrefix(keys, ACTION_PREFIX) - countWithPrefix(keys, QUEUE_PREFIX), 0);
}

function measure(keys: Keys, prefix: string, now: number): { later: number; due: number; oldest: number } {
  const count = (start: string, end: string): number => keys.count({ start, end, limit: Infinity, reverse: false });
  const end = endOfDue(prefix, now);
  const [first] = keys.scan(prefix, endOfPrefix(prefix), 1);
  const oldest = first === undefined ? now : Math.min(timeOf(first[0].slice(prefix.length)), now);
  return { later: count(end, endOfPrefix(prefix)), due: count(prefix, end), oldest };
}

function actionBacklog(keys: Keys, name: string, now: number): Backlog {
  const queue = (state: ActionState) => measure(keys, queueOf(name, state), now);
  const pending = queue("pending");
  const claimed = [queue("running"), queue("suspect")];
  const shared = new SharedClaims(keys);
  const start = queueOf(name, "pending").length;
  const times = dueKeys(shared, name, "pending", now, 1).map((key) => timeOf(key.slice(start)));
  // The actions of a shared claim are still in the pending queue, but they wait only once the claim has lapsed.
  let sharing = 0;
  for (const { at, ids } of shared.of(name)) {
    const count = ids.filter((id) => keys.peek(ACTION_PREFIX + id) !== null).length;
    if (at > now) sharing += count;
    else if (count > 0) times.push(at);
  }
  // By this node's estimate of the time, a claimed action may not be due yet.
  sharing = Math.min(sharing, pending.due);
  return {
    pending: pending.later,
    waiting: claimed.reduce((sum, { due }) => sum + due, pending.due - sharing),
    running: claimed.reduce((sum, { later }) => sum + later, sharing),
    failed: countWithPrefix(keys, queueOf(name, "failed")),
    waiting_ms: now - Math.min(...times, ...claimed.map(({ oldest }) => oldest)),
  };
}
