import { collection, machine, type Timers } from "../../../src/machine/machine.ts";
import { assertEquals } from "../../assert.ts";
import { assertSeen } from "../operator_view.ts";
import { ALL_WELL, DeployCluster } from "./deploy_cluster.ts";

const collections = { prices: collection<string, number>() };
const calls = { set: { argument: (euros: number) => euros * 100 }, price: { answer: (cents: number) => cents / 100 } };
const later = (timers: Timers, now: number) => timers.schedule(now + 10, "set", 700);

const Shop = machine({
  name: "shop",
  collections,
  commands: {
    set: ({ prices }, cents: number) => prices.set("tea", cents),
    later: (_, __: undefined, { now, timers }) => later(timers, now),
  },
  queries: { price: ({ prices }) => prices.get("tea"), count: ({ prices }) => prices.count() },
  versions: { 2: { calls }, 3: { calls: {} } },
});

Deno.test("a machine refuses the unbound calls that a version has changed, also within a list", async () => {
  const cluster = new DeployCluster(Shop);
  for (const call of ['["set",3]', '[["later"],["set",3]]', ' [ "s\\u0065t", 3]', "set"]) {
    assertEquals(cluster.do(call), "argument", call);
  }
  assertEquals([cluster.ask('["price"]'), cluster.ask('["count"]')], ["argument", 0]);
  cluster.do('["set",3]@1');
  assertEquals([cluster.ask('["price"]@1'), cluster.ask('["price"]@3')], [3, 300]);
  await assertSeen(cluster, `${ALL_WELL}unbound_calls`, "has refused unbound calls of");
});

Deno.test("timers and calls without a cluster need no version", () => {
  const cluster = new DeployCluster(Shop);
  cluster.do('["later"]');
  cluster.run(2000);
  assertEquals(cluster.stored("prices"), [700]);
  const shop = new Shop();
  shop.do("set", 5);
  assertEquals(shop.ask("price"), 5);
});
