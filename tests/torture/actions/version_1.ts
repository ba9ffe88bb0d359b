// Charges orders in euros. It keeps every result, so that one that takes effect twice shows.
import { action, collection, machine } from "@paxos/paxos/machine";

export interface Payment {
  readonly receipt: string;
  /** Whether the command was of version 1, of version 2, or converted. */
  readonly via: "old" | "new" | "converted";
}

export default machine({
  name: "billing",
  collections: { payments: collection<number, Payment[]>() },
  actions: { charge: action<{ order: number; euros: number }>() },
  commands: {
    /** The price of an order is its number, in euros. */
    place(_, orders: number[], { now, timers }) {
      for (const order of orders) timers.schedule(now, "charge", { order, euros: order });
    },
    markPaid({ payments }, [order, receipt]: [number, string]) {
      payments.set(order, [...payments.get(order) ?? [], { receipt, via: "old" }]);
    },
  },
  queries: {
    payments: ({ payments }, orders: number[]) => orders.map((order) => payments.get(order) ?? []),
  },
});
