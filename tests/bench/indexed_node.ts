// A process of indexes.ts. It starts a one-node cluster with the library of a checkout, and prints what that has cost.
import process from "node:process";

export interface Start {
  /** The URL of the checkout's `main.ts`. */
  readonly main: string;
  readonly stateDir: string;
  readonly items: number;
  readonly step: "load" | "plain" | "indexed";
}

export type Cost = Readonly<Record<"seconds" | "cpuSeconds" | "heapMb", number>>;

type Order = { email: string; status: string; at: number; cents: number };

const BATCH = 1000;
const CUSTOMERS = 4000;

const { main, stateDir, items, step }: Start = JSON.parse(Deno.args[0]!);
const load = (path: string) => import(new URL(path, main).href);
const { collection, machine }: typeof import("../../src/machine/machine.ts") = await load(
  "src/machine/machine.ts",
);
const { runNode }: typeof import("../../src/embed/run_node.ts") = await load("src/embed/run_node.ts");

const plain = collection<number, Order>();
const indexed = plain.index("byEmail", ({ email }) => [email]).index("byStatus", ({ status, at }) => [status, at]);
const Shop = machine({
  name: "shop",
  collections: { orders: step === "indexed" ? indexed : plain as typeof indexed },
  commands: {
    fill({ orders }, first: number) {
      for (let id = first; id < Math.min(first + BATCH, items); id++) {
        const status = ["open", "paid", "sent"][id % 3]!;
        orders.set(id, {
          email: `user${id * 7919 % CUSTOMERS}@example.com`,
          status,
          at: 1.8e12 + id,
          cents: id % 9999,
        });
      }
    },
  },
  queries: { count: ({ orders }) => orders.byEmail.scan({ prefix: ["user0@example.com"] }).length },
});

const startMs = performance.now();
const before = process.cpuUsage();
await using node = await runNode({ machine: Shop, stateDir });
const shop = node.client.connect(Shop, { timeoutMs: 60_000 });
for (let first = 0; step === "load" && first < items; first += BATCH) {
  await shop.do("fill", first);
}
if (step === "indexed") {
  const found = await shop.ask("count");
  if (found !== Math.ceil(items / CUSTOMERS)) {
    throw new Error(`the index has given a wrong answer: ${found}`);
  }
}
const { user, system } = process.cpuUsage(before);
const seconds = (performance.now() - startMs) / 1000;
Reflect.get(globalThis, "gc")();
const cost: Cost = { seconds, cpuSeconds: (user + system) / 1e6, heapMb: process.memoryUsage().heapUsed / 1e6 };
console.log(JSON.stringify(cost));
