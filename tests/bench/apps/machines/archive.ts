import { collection, machine } from "@paxos/paxos/machine";
import type { Item, OldOrder, Order } from "../data.ts";
import Bank from "./bank.ts";

/** The bank, and orders without an index. */
export default machine({
  name: "archive",
  collections: { ...Bank.definition.collections, orders: collection<number, Order | OldOrder>() },
  commands: {
    ...Bank.definition.commands,
    load({ orders }, items: Item<Order | OldOrder>[]) {
      for (const [id, order] of items) orders.set(id, order);
    },
  },
  queries: {
    ...Bank.definition.queries!,
    sales({ orders }, range: { after: number; limit: number }) {
      const page = orders.scan(range);
      const cents = page.reduce((sum, [, order]) => sum + ("cents" in order ? order.cents : 0), 0);
      return { count: page.length, cents, last: page.at(-1)?.[0] ?? null };
    },
  },
});
