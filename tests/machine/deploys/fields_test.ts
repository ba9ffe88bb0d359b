import { z } from "zod";
import {
  action,
  collection,
  each,
  eachTimer,
  machine,
  type MachineVersion,
  type StandardSchema,
  withSchema,
} from "../../../src/machine/machine.ts";
import { oldestFor } from "../../../src/machine/migrations/call_changes.ts";
import { assert, assertEquals } from "../../assert.ts";
import { observe } from "../operator_view.ts";
import { DeployCluster } from "./deploy_cluster.ts";

const Order = z.object({ id: z.int(), note: z.string().optional() });
const Renamed = z.object({ id: z.int(), remark: z.string().optional() });
const toRemark = ({ note, ...rest }: { note: string }) => ({ ...rest, remark: note });

type Options = Readonly<{ Argument?: StandardSchema<{ id: number }>; version?: MachineVersion<"orders" | "prices"> }>;

/** Uses a collection without naming it in the command, so that only running the command shows the use. */
const setChair = (all: { prices: { set(key: string, value: number): void } }, price: number) =>
  all.prices.set("chair", price);

function shopWith(buildId: string, { Argument = Order, version }: Options = {}) {
  return machine({
    name: "shop",
    buildId,
    collections: { orders: collection<number, object>(), prices: collection<string, number>() },
    actions: { mail: action({ argument: Argument }) },
    commands: {
      order: withSchema(Argument, ({ orders }, order) => orders.set(order.id, order)),
      setPrice: ({ prices }, price: number) => prices.set("chair", price),
      reprice: (all, price: number) => setChair(all, price),
      later: (_, [ms, name, argument]: [number, string, never], { now, timers }) =>
        void timers.schedule(now + ms, name, argument),
    },
    queries: { echo: withSchema(Argument, (_, order) => order), price: ({ prices }) => prices.get("chair") },
    versions: version === undefined ? {} : { 2: version },
  });
}

async function assertStopped(cluster: DeployCluster, ...texts: string[]): Promise<void> {
  const { ready, text } = await observe(cluster);
  assertEquals([ready, cluster.data.version], ["BC", 1], text);
  const troubles = JSON.stringify(cluster.node("A").execution.runtime!.reports.status([]).troubles);
  for (const expected of texts) assert(troubles.includes(expected), troubles);
}

Deno.test("an unknown field is the caller's mistake, unless a deploy may bring it", () => {
  const cluster = new DeployCluster(shopWith("first"));
  const [command, query] = ["order", "echo"].map((name) => JSON.stringify([name, { id: 1, coupon: "HALF" }]));
  assertEquals([cluster.do(command!, "B", "key"), cluster.ask(query!, "B")], ["argument", "argument"]);
  const Next = shopWith("next", { Argument: Order.extend({ coupon: z.string().optional() }) });
  cluster.deploy(Next, "A");
  assertEquals([cluster.do(command!, "B", "key"), cluster.ask(query!, "B")], ["unavailable", "unavailable"]);
  cluster.deploy(Next, "BC");
  assertEquals(cluster.do(command!, "B", "key"), null);
  assertEquals(cluster.stored("orders"), [{ id: 1, coupon: "HALF" }]);
});

for (const name of ["order", "mail"]) {
  Deno.test(`a renamed field in the waiting argument of ${name} stops the deploy, until a version converts it`, async () => {
    const versions: NonNullable<Options["version"]>[] = [
      { calls: { [name]: { argument: toRemark } } },
      { data: eachTimer(name, toRemark), calls: {} },
    ];
    for (const version of versions) {
      const cluster = new DeployCluster(shopWith("first"));
      assertEquals(cluster.do(JSON.stringify(["later", [1e7, name, { id: 1, note: "a" }]])), null);
      cluster.deploy(shopWith("hurried", { Argument: Renamed }), "A");
      await assertStopped(cluster, `argument of ${name}, note is not in the schema`);
      const forgetful = { calls: { [name]: { argument: ({ id }: { id: number }) => ({ id }) } } };
      cluster.deploy(shopWith("forgetful", { Argument: Renamed, version: forgetful }), "A");
      await assertStopped(cluster, "would drop note");
      cluster.deploy(shopWith("fixed", { Argument: Renamed, version }));
      assertEquals([(await observe(cluster)).ready, cluster.data.version], ["ABC", 2]);
    }
  });
}

Deno.test("a conversion that forgets a field of the last item stops the deploy, also without schemas", async () => {
  const cluster = new DeployCluster(shopWith("first"));
  for (let id = 0; id < 12; id++) cluster.do(JSON.stringify(["order", { id, ...(id === 11 && { note: "a" }) }]));
  const dropping = (...drops: string[]) => ({
    version: { data: each("orders", ({ id }: { id: number }) => ({ id }), { drops }), calls: {} },
  });
  cluster.deploy(shopWith("forgetful", dropping()), "A");
  await assertStopped(cluster, "would drop note", "drops");
  cluster.deploy(shopWith("deliberate", dropping("note")));
  assertEquals([cluster.data.version, cluster.stored("orders").at(-1)], [2, { id: 11 }]);
  assertEquals(cluster.node("A").state.indexes!.tasks.filter(({ definition }) => definition.isForMigration), []);
});

Deno.test("a migration that halts on an item no longer has the replicas check what it converts", () => {
  const cluster = new DeployCluster(shopWith("first"));
  for (let id = 0; id < 12; id++) cluster.do(JSON.stringify(["order", { id }]));
  const convert = (order: { id: number }) => {
    if (order.id === 11) throw new Error("not this one");
    return { ...order, isPaid: false };
  };
  cluster.deploy(shopWith("halting", { version: { data: each("orders", convert), calls: {} } }));
  assertEquals([cluster.stored("orders")[0], cluster.data.layout.steps.length], [{ id: 0, isPaid: false }, 1]);
  for (const { state } of cluster.nodes) {
    assertEquals(state.indexes!.tasks.filter(({ definition }) => definition.isForMigration), []);
  }
});

const inCents = (calls: MachineVersion["calls"]) => ({
  version: { data: each("prices", (euros: number) => 100 * euros), calls },
});

Deno.test("an old call that a version does not list cannot use what that version converts", () => {
  const cluster = new DeployCluster(shopWith("first"));
  cluster.do('["setPrice",25]@1');
  const Forgetful = shopWith("forgetful", inCents({}));
  cluster.deploy(Forgetful, "A");
  const notices = cluster.node("A").execution.runtime!.reports.notices();
  assert(notices.some(({ code, text }) => code === "unlisted_calls" && text.includes("setPrice")));
  cluster.deploy(Forgetful, "BC");
  for (const call of ['["setPrice",30]@1', '[["order",{"id":1}],["reprice",30]]@1']) {
    assertEquals(cluster.do(call), "outdated_call");
  }
  assertEquals([cluster.ask('["price"]@1'), cluster.ask('["price"]@2')], ["outdated_call", 2500]);
  assertEquals(cluster.do('["order",{"id":1}]@1'), null);
  cluster.deploy(shopWith("listed", inCents({ price: "same" })));
  assertEquals([cluster.ask('["price"]@1'), cluster.ask('["price"]')], [2500, 2500]);
});

Deno.test("a new call that its version does not list waits for that version, if it converts items", () => {
  const { definition } = shopWith("next", inCents({ order: "same" }));
  assertEquals(["setPrice", "order"].map((name) => oldestFor(definition, "commands", name, 2)), [2, 1]);
});

Deno.test("a waiting timer that a version does not list stops the deploy if its command names the collection", async () => {
  const cluster = new DeployCluster(shopWith("first"));
  cluster.do('["later",[10000000,"setPrice",30]]');
  cluster.deploy(shopWith("forgetful", inCents({})), "A");
  await assertStopped(cluster, "does not list setPrice");
});

Deno.test("a timer that a version does not list waits until a build converts it", () => {
  const cluster = new DeployCluster(shopWith("first"));
  cluster.do('["setPrice",25]');
  cluster.do('["later",[30000,"reprice",30]]');
  cluster.deploy(shopWith("forgetful", inCents({})));
  cluster.run(30_000);
  const { waiting, failed } = cluster.node("A").execution.runtime!.reports.status([]).timers!;
  assertEquals([cluster.stored("prices"), waiting.map(({ name }) => name), failed], [[2500], ["reprice"], 0]);
  cluster.deploy(shopWith("fixed", inCents({ reprice: { argument: (euros: number) => 100 * euros } })));
  cluster.run(10_000);
  assertEquals(cluster.stored("prices"), [3000]);
});
