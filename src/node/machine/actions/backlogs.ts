import { endOfPrefix } from "../../state/store/key_order.ts";
import type { Store } from "../../state/store/store.ts";
import { Workspace } from "../replicated/workspace.ts";
import { timeOf } from "../timers/replicated/timer_rows.ts";
import { dueKeys } from "./replicated/claims.ts";
import { SharedClaims } from "./replicated/shared_claims.ts";
import { ACTION_PREFIX, CLAIMABLE_STATES, QUEUE_PREFIX, queueOf } from "./replicated/rows.ts";
import { type Backlog, backlogOf, countWithPrefix, sumOfBacklogs } from "../timers/backlogs.ts";

/** The actions of a shared claim are still in this queue, but they are due only once the claim has lapsed. */
function pendingBacklog(store: Store, name: string, now: number): Backlog {
  const prefix = queueOf(name, "pending");
  const stored = backlogOf(store, prefix, now);
  const shared = new SharedClaims(Object.assign(new Workspace(store.rows, false), { rules: { sharesClaims: true } }));
  let running = 0;
  const times = dueKeys(shared, name, "pending", now, 1).map((key) => timeOf(key.slice(prefix.length)));
  for (const { at, ids } of shared.of(name)) {
    const count = ids.filter((id) => store.rows.get(ACTION_PREFIX + id) !== undefined).length;
    if (at > now) running += count;
    else if (count > 0) times.push(at);
  }
  // By this node's estimate of the time, a claimed action may not be due yet.
  running = Math.min(running, stored.overdue);
  return {
    pending: stored.pending + running,
    overdue: stored.overdue - running,
    overdueMs: now - Math.min(now, ...times),
  };
}

/** Yields each name that has actions, whether or not this node's file declares it. */
export function* actionBacklogs(store: Store, now: number): Generator<Backlog & { name: string; failed: number }> {
  let [row] = store.rows.from(QUEUE_PREFIX);
  while (row?.[0].startsWith(QUEUE_PREFIX)) {
    const name = row[0].slice(QUEUE_PREFIX.length).split("/")[0]!;
    const queues = CLAIMABLE_STATES.map((state) =>
      state === "pending" ? pendingBacklog(store, name, now) : backlogOf(store, queueOf(name, state), now)
    );
    yield { name, failed: countWithPrefix(store, queueOf(name, "failed")), ...sumOfBacklogs(queues) };
    [row] = store.rows.from(endOfPrefix(`${QUEUE_PREFIX}${name}/`));
  }
}
