// Opens the files that 0.8.0 wrote for a machine with a computed index, a waiting action and a timer of an earlier
// version. In version 1, order 1 was bought for 12 euros, which scheduled its mail and a refund of 5 euros.
import { deepStrictEqual } from "node:assert";
import { cpSync } from "node:fs";
import { action, collection, defineMachine, each } from "@paxos/paxos/machine";
import { runNode } from "@paxos/paxos/server";

type Order = { cents: number; isMailed: boolean };

const Shop = defineMachine({
  name: "shop",
  version: 2,
  migrations: { 2: each("orders", ({ euros }: { euros: number }): Order => ({ cents: euros * 100, isMailed: false })) },
  calls: { 2: { buy: null, refund: { argument: (euros: number) => euros * 100 } } },
  collections: { orders: collection<number, Order>().index("byState", (order) => [order.isMailed, order.cents]) },
  actions: { mail: action<number>() },
  commands: {
    refund({ orders }, cents: number) {
      const order = orders.get(1)!;
      orders.set(1, { ...order, cents: order.cents - cents });
      return order.cents - cents;
    },
    confirm: ({ orders }, id: number) => orders.set(id, { ...orders.get(id)!, isMailed: true }),
  },
  queries: { mailed: ({ orders }, cents: number) => orders.byState.count({ prefix: [true, cents] }) },
});

const stateDir = Deno.makeTempDirSync();
try {
  cpSync(new URL("../actions", import.meta.url), stateDir, { recursive: true });
  await using node = await runNode({ machine: Shop, stateDir });
  const shop = node.client.machine(Shop);
  const stop = new AbortController();
  const deadline = setTimeout(() => stop.abort(), 60_000);
  const worker = shop.work("mail", (id) => ["confirm", id], { signal: stop.signal });
  let mailed = 0;
  for await (mailed of shop.watch("mailed", 700, { signal: stop.signal })) if (mailed > 0) break;
  clearTimeout(deadline);
  stop.abort();
  await worker;
  deepStrictEqual(mailed, 1);
  const refunded = await shop.do("refund", 1, { version: 1 });
  deepStrictEqual(refunded.outcome === "chosen" && refunded.answer, 600);
} finally {
  Deno.removeSync(stateDir, { recursive: true });
}
