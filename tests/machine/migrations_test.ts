import {
  collection,
  each,
  eachTimer,
  machine,
  migrate,
  type MigrationStep,
  setTime,
  walk,
} from "../../src/machine/machine.ts";
import { assertEquals, assertThrows } from "../assert.ts";
import { MachineReplica } from "./machine_replica.ts";
import { runPage } from "./rows.ts";
import { ByPrice, CENTS, Cents } from "./shops.ts";

const old = (count: number) => ({
  version: 1,
  items: { orders: Array.from({ length: count }, (_, id) => [id, { email: `${id % 500}`, euros: id }] as const) },
});
const variant = (changes: object) => new (machine({ ...CENTS, ...changes }))();
const converting = (data: unknown) => variant({ versions: { 2: { data, calls: {} } } });

Deno.test("a unit test migrates old items through several versions and pages, and fills the indexes", () => {
  const shop = migrate(new ByPrice(), old(1000));
  assertEquals([shop.ask("cents"), shop.ask("dearest"), shop.ask("of", "7")], [49_950_000, 999, [7, 507]]);
});

Deno.test("functions, walk and eachTimer run in order, and timers wait for them", () => {
  const Machine = machine({
    name: "shop",
    versions: {
      2: {
        data: [
          ({ totals }) => totals.set("euros", 5),
          walk<{ euros: number }>("orders", ({ orders, totals }, [id, { euros }]) => {
            totals!.set("euros", totals!.get<number>("euros")! + euros);
            orders!.delete(id);
          }),
          eachTimer("add", (euros: number) => ({ euros })),
        ],
        calls: {},
      },
    },
    collections: { orders: collection<number, never>(), totals: collection<string, number>() },
    commands: { add: ({ totals }, { euros }: { euros: number }) => totals.set("euros", totals.get("euros")! + euros) },
    queries: { all: ({ orders, totals }) => [orders.scan().length, totals.get("euros")] },
  });
  const shop = migrate(new Machine(), { ...old(1000), timers: [[0, "add", 20]] });
  setTime(shop, 1);
  assertEquals(shop.ask("all"), [0, 499_525]);
});

Deno.test("an invalid migration step or index name throws an error that names the mistake", () => {
  const mistakes: [string, unknown][] = [
    ["is invalid", null],
    ['needs the collection "order"', each("order", (order) => order)],
    ['needs the command "send"', eachTimer("send", (mail) => mail)],
  ];
  for (const [text, step] of mistakes) assertThrows(() => converting(step), Error, text);
  assertThrows(() => collection().index("scan", () => [1]), Error, "an index cannot be called");
});

Deno.test("a migration that fails names the item and the reason", () => {
  let calls = 0;
  const drops = { drops: ["*"] };
  const failures: [string, unknown][] = [
    ["_machine/orders/#a0 has failed: the conversion has returned nothing", each("orders", () => {})],
    ["cannot store NaN", each("orders", () => ({ email: "", cents: NaN }))],
    ["must not be async", each("orders", (order) => Promise.resolve(order))],
    ["another value each time", each("orders", () => ({ email: "", cents: calls++ }), drops)],
    ["the index orders.byEmail must return a list", each("orders", () => ({}), drops)],
    ["walk cannot set other keys", walk("orders", ({ orders }, [, order]) => orders!.set(9, order))],
    ["migration 2 has failed: SyntaxError", () => JSON.parse("{")],
  ];
  for (const [text, step] of failures) {
    assertThrows(() => migrate(converting(step), old(3)), Error, text);
  }
  assertThrows(
    () => migrate(variant({ versions: { 3: { calls: {} } } }), old(3)),
    Error,
    "put version 2 into versions",
  );
});

Deno.test("code that is older than the data is refused, and changes nothing", () => {
  const stored = new MachineReplica(new Cents()).migrate();
  for (const id of [0, 1, 2]) stored.do("put", [id, `${id}`, 100]);
  const text = "build has version 1, and its data has version 2";
  const shop = variant({ versions: {} });
  shop.restore(stored.rows);
  assertThrows(() => shop.apply({ value: '["put",[9,"ann",1]]' }, 9), Error, text);
  assertEquals(assertThrows(() => shop.ask("of", "1"), Error, text).message.match(/orders\/.*/), null);
  assertEquals(shop.save(), stored.rows);
});

Deno.test("an index is read in pages among equal keys, with inferred types", () => {
  const Machine = machine({
    name: "carts",
    collections: { lines: collection<[string, number], { item: string }>().index("byItem", ({ item }) => [item]) },
    commands: { add: ({ lines }, key: [string, number]) => lines.set(key, { item: key[1] > 0 ? "tea" : "teapot" }) },
    queries: {
      page: ({ lines }, last?: [string, number]) =>
        lines.byItem.scan({ prefix: ["tea"], reverse: true, before: last && ["tea", ...last], limit: 2 }).map(([key]) =>
          key
        ),
      after: ({ lines }) => lines.byItem.scan({ after: ["tea", "ann", 2] }).map(([key]) => key[1]),
      // @ts-expect-error A bound is a list.
      bare: ({ lines }) => lines.byItem.scan({ prefix: "tea" }),
      // @ts-expect-error The first part is text.
      wrong: ({ lines }) => lines.byItem.scan({ prefix: [1] }),
    },
  });
  const carts = new Machine();
  for (const line of [0, 1, 2, 10]) carts.do("add", ["ann", line]);
  assertEquals([carts.ask("page"), carts.ask("page", ["ann", 2])], [[["ann", 10], ["ann", 2]], [["ann", 1]]]);
  assertEquals(carts.ask("after"), [10, 0]);
  assertThrows(() => carts.ask("bare"), Error, "must be a list");
});

function words(step?: MigrationStep) {
  const Machine = machine({
    name: "words",
    collections: { words: collection<string, string>() },
    commands: { put: ({ words }, key: string) => words.set(key, "new") },
    queries: { size: ({ words }) => words.scan().length },
    versions: step ? { 2: { data: step, calls: {} } } : {},
  });
  return new Machine();
}

Deno.test("a running migration keeps the read limit, and refuses a key too long to mark as converted", () => {
  const next = words(each("words", (word) => `${word}!`));
  const keys = [...Array.from({ length: 45_000 }, (_, id) => `${id}`), "z"];
  const items = { words: keys.map((key) => [key, "abc"] as const) };
  next.restore(migrate(words(), { version: 1, items }).save());
  runPage(next, 2);
  assertEquals(next.ask("size"), 45_001);
  assertThrows(() => next.do("put", "k".repeat(1005)), Error, "must wait for the migration");
});
