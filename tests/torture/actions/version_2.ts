// Changes the action's argument, and the name and argument of the command that records its result.
import { action, machine } from "@paxos/paxos/machine";
import Old, { type Payment } from "./version_1.ts";

export default machine({
  name: "billing",
  versions: {
    2: {
      calls: {
        charge: { argument: ({ order, euros }: { order: number; euros: number }) => ({ order, cents: 100 * euros }) },
        markPaid: {
          as: "record",
          argument: ([order, receipt]: [number, string]) => ({ order, receipt, via: "converted" }),
        },
      },
    },
  },
  collections: Old.definition.collections,
  actions: { charge: action<{ order: number; cents: number }>() },
  commands: {
    place(_, orders: number[], { now, timers }) {
      for (const order of orders) timers.schedule(now, "charge", { order, cents: 100 * order });
    },
    record({ payments }, { order, ...payment }: Payment & { order: number }) {
      payments.set(order, [...payments.get(order) ?? [], payment]);
    },
  },
  queries: Old.definition.queries!,
});
