import { endOfPrefix } from "../../state/store/key_order.ts";
import type { Store } from "../../state/store/store.ts";
import { CLAIMABLE_STATES, QUEUE_PREFIX, queueOf } from "./replicated/rows.ts";
import { type Backlog, backlogOf, countWithPrefix, sumOfBacklogs } from "../timers/backlogs.ts";

/** Yields each name that has actions, whether or not this node's file declares it. */
export function* actionBacklogs(store: Store, now: number): Generator<Backlog & { name: string; failed: number }> {
  let [row] = store.rows.from(QUEUE_PREFIX);
  while (row?.[0].startsWith(QUEUE_PREFIX)) {
    const name = row[0].slice(QUEUE_PREFIX.length).split("/")[0]!;
    const queues = CLAIMABLE_STATES.map((state) => backlogOf(store, queueOf(name, state), now));
    yield { name, failed: countWithPrefix(store, queueOf(name, "failed")), ...sumOfBacklogs(queues) };
    [row] = store.rows.from(endOfPrefix(`${QUEUE_PREFIX}${name}/`));
  }
}
