// Opens the files that 0.9.0 wrote for a machine with a schema, a renamed collection and a unique index. In version 1,
// orders 1 and 2 were bought together, for 12 and 3 euros. The mail of order 1 has failed, and that of order 2 waits.
// In version 2, order 3 was bought with an idempotency key. The clock stood at 2100-01-01, so that key has not expired.
import { deepStrictEqual, rejects } from "node:assert";
import { cpSync } from "node:fs";
import { CallError } from "@paxos/paxos/client";
import { action, collection, each, machine, type StandardSchema } from "@paxos/paxos/machine";
import { runNode } from "@paxos/paxos/server";

type Order = { email: string; cents: number };
type OldOrder = { email: string; euros: number };

const Order: StandardSchema<Order> = {
  "~standard": {
    version: 1,
    validate: (value) =>
      Number.isInteger((value as Order).cents) ? { value: value as Order } : { issues: [{ message: "no cents" }] },
  },
};
const inCents = ({ email, euros }: OldOrder): Order => ({ email, cents: euros * 100 });

const Shop = machine({
  name: "shop",
  versions: { 2: { data: each("sales", inCents), calls: { buy: { argument: inCents } } } },
  collections: {
    sales: collection({ value: Order, storedAs: "orders" }).index("byEmail", ({ email }) => [email], { unique: true }),
  },
  actions: { mail: action<number>() },
  commands: {
    buy({ sales }, order: Order, { now, timers }) {
      const id = sales.count() + 1;
      sales.set(id, order);
      timers.schedule(now, "mail", id);
      return id;
    },
  },
  queries: { cents: ({ sales }) => sales.scan().map(([, order]) => order.cents) },
});

const stateDir = Deno.makeTempDirSync();
try {
  cpSync(new URL("../schemas", import.meta.url), stateDir, { recursive: true });
  await using node = await runNode({ machine: Shop, stateDir });
  const shop = node.client.connect(Shop);
  deepStrictEqual(await shop.do("buy", { email: "cy@example.com", cents: 50 }, { idempotencyKey: "third" }), 3);
  deepStrictEqual(await shop.ask("cents", undefined, { atLeast: shop.token }), [1200, 300, 50]);
  await rejects(
    () => shop.do("buy", { email: "ann@example.com", cents: 1 }),
    (error) => error instanceof CallError && error.kind === "refusal" && error.status === 409,
  );
  const states = async () =>
    (await shop.timers.list({ name: "mail" })).map(({ call, state }) => [call[1], state]).sort();
  deepStrictEqual(await states(), [[1, "failed"], [2, "waiting"], [3, "waiting"]]);
  await shop.timers.retry({ name: "mail" });
  deepStrictEqual(await states(), [[1, "waiting"], [2, "waiting"], [3, "waiting"]]);
} finally {
  Deno.removeSync(stateDir, { recursive: true });
}
