import { collection, machine } from "@paxos/paxos/machine";
import { type Order, PAGE_ITEMS } from "../data.ts";
import Archive from "./archive.ts";

/** The bank, and orders with two indexes. */
export default machine({
  name: "shop",
  collections: {
    ...Archive.definition.collections,
    orders: collection<number, Order>()
      .index("byCustomer", (order) => [order.customer])
      .index("byStatus", (order) => [order.status, order.placedAt]),
  },
  commands: {
    ...Archive.definition.commands,
    add({ orders }, { id, order }: { id: number; order: Order }) {
      if (orders.get(id) !== undefined) throw new Error(`order ${id} exists`);
      orders.set(id, order);
    },
  },
  queries: {
    ...Archive.definition.queries!,
    latest: ({ orders }, customer: string) =>
      orders.byCustomer.scan({ prefix: [customer], reverse: true, limit: PAGE_ITEMS }),
  },
});
