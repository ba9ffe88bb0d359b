import { action, collection, machine } from "@paxos/paxos/machine";
import type { Job } from "./queue.ts";

export default machine({
  name: "mail",
  collections: { results: collection<number, string>() },
  actions: { send: action<Job>() },
  commands: {
    add(_, jobs: Job[], { now, timers }) {
      for (const job of jobs) timers.schedule(now, "send", job);
    },
    record({ results }, { order, receipt }: { order: number; receipt: string }) {
      if (results.get(order) !== undefined) throw new Error(`order ${order} has a result`);
      results.set(order, receipt);
    },
  },
  queries: { count: ({ results }, from: number) => results.count({ from }) },
});
