// Second versions of the example queue. The faulty ones keep their totals consistent, so only the clients can notice.
import { collection, defineMachine } from "@paxos/paxos/machine";
import Queue from "../../machine/examples/queue.ts";

// This covers upgrades with `previous`; `deno task fault deploys` covers migrations.
const { migrations: _, ...definition } = Queue.definition;
export const first = defineMachine(definition);

const { collections, commands, queries } = definition;
const isAffected = (id: number) => id % 500 === 7;

function secondVersion(changed: Partial<typeof commands>) {
  return defineMachine({
    name: "queue",
    version: 2,
    previous: first,
    collections: { ...collections, counters: collection<"upgrades", number>() },
    commands: { ...commands, ...changed },
    queries: { ...queries!, upgrades: ({ counters }) => counters.get("upgrades") },
    upgrade: ({ counters }) => counters.set("upgrades", (counters.get("upgrades") ?? 0) + 1),
  });
}

export const correct = secondVersion({});

/** Finishes some jobs instead of delivering them. */
export const loses = secondVersion({
  take(state, request, moment) {
    const taken = commands.take(state, request, moment);
    commands.finish(state, taken.filter(({ id }) => isAffected(id)).map(({ receipt }) => receipt));
    return taken.filter(({ id }) => !isAffected(id));
  },
});

/** Confirms the first attempt of some jobs, but keeps them. */
export const repeats = secondVersion({
  finish: (state, receipts) =>
    receipts.map((receipt) =>
      (isAffected(receipt[1]) && state.jobs.get(receipt)?.attempts === 1) || commands.finish(state, [receipt])[0]!
    ),
});
