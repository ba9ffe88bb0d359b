// The machine of backlog.ts. It has the default time limit, and counts the runs of each timer.
import { collection, machine } from "@paxos/paxos/machine";

export default machine({
  name: "backlog",
  collections: { runs: collection<number, number>(), totals: collection<"runs" | "orders", number>() },
  commands: {
    schedule(_, { at, from, to }: { at: number; from: number; to: number }, { timers }) {
      for (let id = from; id < to; id++) timers.schedule(at, "expire", id);
    },
    expire({ runs, totals }, id: number) {
      runs.set(id, (runs.get(id) ?? 0) + 1);
      totals.set("runs", (totals.get("runs") ?? 0) + 1);
    },
    order: ({ totals }) => totals.set("orders", (totals.get("orders") ?? 0) + 1),
  },
});
