// The state machine of `upgrade --actions`: a timed journal in which each line also schedules an action. It keeps every
// result, so that one that takes effect twice shows.
import { action, collection, defineMachine } from "@paxos/paxos/machine";
import TimedJournal from "./timed_journal.ts";

/** An attempt that has succeeded. */
export interface Delivery {
  readonly line: number;
  readonly attempt: number;
  /** The release of the worker's client. */
  readonly release: "old" | "new";
  readonly startedMs: number;
}

export interface Receipt extends Delivery {
  readonly recordedMs: number;
}

const { name, collections, commands, queries } = TimedJournal.definition;

export default defineMachine({
  name,
  // Release 0.8 has actions only with migrations.
  migrations: {},
  collections: { ...collections, receipts: collection<number, Receipt[]>() },
  actions: { deliver: action<number>({ retryMs: 200 }) },
  commands: {
    ...commands,
    append(all, id: string, moment, timers) {
      const line = commands.append(all, id, moment, timers);
      all.receipts.set(line, []);
      timers.schedule(moment.now, "deliver", line);
      return line;
    },
    delivered({ receipts }, delivery: Delivery, { now }) {
      receipts.set(delivery.line, [...receipts.get(delivery.line)!, { ...delivery, recordedMs: now }]);
    },
  },
  queries: {
    ...queries,
    receipts: ({ receipts }, after: number) => receipts.scan({ after, limit: 100 }),
  },
});
