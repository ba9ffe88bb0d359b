// Second versions of the example queue. The faulty ones keep their totals consistent, so only the clients can notice.
import { collection, type CommandsOf, machine } from "@paxos/paxos/machine";
import Queue from "../../machine/examples/queue.ts";
import type { Delivery } from "./ledger.ts";

type Receipt = [visibleAt: number, id: number];
type Command = CommandsOf<typeof collections>[string];
type State = Parameters<Command>[0];

/** The types of a machine's definition are those for its callers, which omit the collections and the context. */
interface Commands {
  take(
    state: State,
    request: { count: number; timeoutMs: number },
    context: Parameters<Command>[2],
  ): (Delivery & { receipt: Receipt })[];
  finish(state: State, receipts: Receipt[]): boolean[];
}

const { collections, queries } = Queue.definition;
const commands = Queue.definition.commands as Omit<typeof Queue.definition.commands, keyof Commands> & Commands;
const isAffected = (id: number) => id % 500 === 7;

function secondVersion(changed: Partial<Commands>) {
  return machine({
    name: "queue",
    versions: {
      2: {
        data: ({ counters }) => counters.set("migrations", (counters.get<number>("migrations") ?? 0) + 1),
        calls: Object.fromEntries(
          [...Object.keys({ ...commands, ...queries }), "migrations"].map((name) => [name, "same" as const]),
        ),
      },
    },
    collections: { ...collections, counters: collection<"migrations", number>() },
    commands: { ...commands, ...changed },
    queries: { ...queries!, migrations: ({ counters }) => counters.get("migrations") },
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
