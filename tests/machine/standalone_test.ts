import { collection, collectionsOf, enforceLimits, machine } from "../../src/machine/machine.ts";
import { assertEquals, assertThrows } from "../assert.ts";
import { Cents } from "./shops.ts";

Deno.test("collectionsOf follows later commands, with indexes and counts", () => {
  const shop = new Cents();
  const { orders, orders: { byEmail } } = collectionsOf(shop);
  assertEquals(byEmail.count(), 0);
  shop.do("put", [1, "bob", 100]);
  shop.do("put", [2, "ann", 200]);
  assertEquals(orders.get(2)?.cents, 200);
  assertEquals(byEmail.scan().map(([id]) => id), [2, 1]);
  shop.do("remove", 2);
  assertEquals(orders.count(), 1);
  assertEquals(byEmail.count({ prefix: ["ann"] }), 0);
  // @ts-expect-error: the keys are numbers
  assertEquals(orders.get("1"), undefined);
  // @ts-expect-error: it is read-only
  assertEquals(orders.set, undefined);
});

Deno.test("collectionsOf scans more than a query may", () => {
  const Files = machine({
    name: "files",
    collections: { files: collection<number, string>() },
    commands: { add: ({ files }, id: number) => files.set(id, "x".repeat(1_700_000)) },
    queries: { count: ({ files }) => files.scan().length },
  });
  const instance = new Files();
  for (let id = 0; id < 6; id++) instance.do("add", id);
  assertThrows(() => instance.ask("count"), Error, "10000000");
  assertEquals(collectionsOf(instance).files.scan().length, 6);
});

Deno.test("collectionsOf and enforceLimits refuse a class in place of an instance", () => {
  assertThrows(() => collectionsOf(Cents as never), Error, "pass an instance");
  assertThrows(() => enforceLimits(Cents as never), Error, "pass an instance");
});
