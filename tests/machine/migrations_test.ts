import { collection, defineMachine, each, eachTimer, migrate, setTime, walk } from "../../src/machine/machine.ts";
import { migrationUpdate } from "../../src/node/machine/replicated/maintenance_updates.ts";
import type { Row } from "../../src/node/state/store/steps.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";
import { RowReadingReplica } from "./keyed_replica.ts";
import { ByPrice, Cents, Euros } from "./shops.ts";

const old = (count: number) => ({
  version: 1,
  items: { orders: Array.from({ length: count }, (_, id) => [id, { email: `${id % 500}`, euros: id }] as const) },
});
const variant = (changes: object) => new (defineMachine({ ...Cents.definition, ...changes }))();

Deno.test("a unit test migrates old items through several versions and pages, and fills the indexes", () => {
  const shop = migrate(new ByPrice(), old(1000));
  assertEquals([shop.ask("cents"), shop.ask("dearest"), shop.ask("of", "7")], [49_950_000, 999, [7, 507]]);
});

Deno.test("functions, walk and eachTimer run in order, and timers wait for them", () => {
  const Machine = defineMachine({
    name: "shop",
    version: 2,
    migrations: {
      2: [
        ({ totals }) => totals.set("euros", 5),
        walk<{ euros: number }>("orders", ({ orders, totals }, [id, { euros }]) => {
          totals!.set("euros", totals!.get<number>("euros")! + euros);
          orders!.delete(id);
        }),
        eachTimer("add", (euros: number) => ({ euros })),
      ],
    },
    collections: { orders: collection<number, never>(), totals: collection<string, number>() },
    commands: { add: ({ totals }, { euros }: { euros: number }) => totals.set("euros", totals.get("euros")! + euros) },
    queries: { all: ({ orders, totals }) => [orders.scan().length, totals.get("euros")] },
  });
  const shop = migrate(new Machine(), { ...old(1000), timers: [[0, "add", 20]] });
  setTime(shop, 1);
  assertEquals(shop.ask("all"), [0, 499_525]);
});

Deno.test("a mistake in a definition with migrations is named", () => {
  const mistakes: [string, object][] = [
    ["migration 3 of shop is missing", { version: 3 }],
    ["migration 3 of shop is missing", { version: 4, migrations: { 2: [], 4: [] } }],
    ["cannot have migration 2", { version: 1 }],
    ["cannot have migration two", { migrations: { two: [] } }],
    ["must be an object", { migrations: [] }],
    ["is invalid", { migrations: { 2: null } }],
    ['needs the collection "order"', { migrations: { 2: each("order", (order) => order) } }],
    ['needs the command "send"', { migrations: { 2: eachTimer("send", (mail) => mail) } }],
    ["remove previous", { previous: Euros }],
    ["remove everyNode", { everyNode: true }],
    ["remove upgrade", { upgrade() {} }],
    ["without collections", { initial: {} }],
    ["orders.byEmail needs migrations", { migrations: undefined }],
    ["in place of previous", { migrations: undefined, collections: {}, previous: Euros }],
  ];
  for (const [text, changes] of mistakes) assertThrows(() => variant(changes), Error, text);
  assertThrows(() => collection().index("scan", () => [1]), Error, "an index cannot be called");
});

Deno.test("a migration that fails names the item and the reason", () => {
  let calls = 0;
  const failures: [string, unknown][] = [
    ["_machine/orders/#a0 has failed: the conversion has returned nothing", each("orders", () => {})],
    ["cannot store NaN", each("orders", () => ({ email: "", cents: NaN }))],
    ["must not be async", each("orders", (order) => Promise.resolve(order))],
    ["another value each time", each("orders", () => ({ email: "", cents: calls++ }))],
    ["the index orders.byEmail must return a list", each("orders", () => ({}))],
    ["walk cannot set other keys", walk("orders", ({ orders }, [, order]) => orders!.set(9, order))],
    ["migration 2 has failed: SyntaxError", () => JSON.parse("{")],
  ];
  for (const [text, step] of failures) {
    assertThrows(() => migrate(variant({ migrations: { 2: step } }), old(3)), Error, text);
  }
  assertThrows(() => migrate(variant({ migrations: {} }), old(3)), Error, "add migration 2");
});

Deno.test("code that does not fit the data is refused, and changes nothing", () => {
  const stored = new RowReadingReplica(new Cents()).migrate();
  for (const id of [0, 1, 2]) stored.do("put", [id, `${id}`, 100]);
  const orders = collection<number, { email: string }>();
  const builds: [string, object][] = [
    ["file has version 1, and its data has version 2", { version: 1, migrations: {} }],
    ["orders.byPrice was added without a new version", { collections: ByPrice.definition.collections }],
    ["orders.byEmail was removed without a new version", { collections: { orders } }],
  ];
  for (const [text, changes] of builds) {
    const shop = variant(changes);
    shop.restore(stored.rows);
    assertThrows(() => shop.apply({ value: '["put",[9,"ann",1]]' }, 9), Error, text);
    assertEquals(assertThrows(() => shop.ask("of", "1"), Error, text).message.match(/orders\/.*/), null);
    assertEquals(shop.save(), stored.rows);
  }
  const indexedBy = (keyOf: (order: { email: string }) => [string]) =>
    new RowReadingReplica(variant({ collections: { orders: orders.index("byEmail", keyOf) } }), stored.rows);
  const changed = indexedBy(({ email }) => [`${email}.`]);
  const keys = changed.workspace();
  assertThrows(() => changed.run(["put", [9, "ann", 1]], keys), Error, "orders.byEmail has changed");
  assertEquals(keys.writes, []);
  const { message } = assertThrows(() => changed.ask(["of", "1"]), Error, "orders.byEmail has changed");
  assertEquals(message.match(/orders\/.*/), null);
  const minified = indexedBy((o) => [o.email]);
  assertEquals(minified.ask(["of", "1"]), [1]);
});

Deno.test("an index is read in pages among equal keys, with inferred types", () => {
  const Machine = defineMachine({
    name: "carts",
    migrations: {},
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

function words(
  version: number,
  migrations: Record<number, [] | ReturnType<typeof each>>,
  keyOf?: (word: string) => [string],
) {
  const plain = collection<string, string>();
  const Machine = defineMachine({
    name: "words",
    version,
    migrations,
    collections: { words: keyOf ? plain.index("by", keyOf) : plain as never },
    commands: { put: ({ words }, key: string) => words.set(key, "new") },
    queries: {
      count: ({ words }, prefix: [string]) => words.by.scan({ prefix }).length,
      size: ({ words }) => words.scan().length,
    },
  });
  return new Machine();
}
const numbered = (length: number, last: string) => ({
  version: 1,
  items: { words: [...Array.from({ length }, (_, id) => [`${id}`, "abc"] as const), ["z", last] as const] },
});

const numberedRows = (length: number, last: string) => migrate(words(1, {}), numbered(length, last)).save() as Row[];

Deno.test("a stored index that is fixed halfway starts again", () => {
  const halted = new RowReadingReplica(words(2, { 2: [] }, (word) => [word]), numberedRows(600, "a".repeat(2000)));
  assertThrows(() => halted.migrate(), Error, "use a shorter one");
  assert(halted.data().layout.steps[0]!.done! > 0);
  const fixed = new RowReadingReplica(words(2, { 2: [] }, (word) => [word.slice(0, 1)]), halted.rows).migrate();
  assertEquals(fixed.ask(["count", ["a"]]), 601);
});

Deno.test("a version without a visible change keeps the stored indexes from answering until they are checked", () => {
  const by = (helper: (word: string) => string) => (word: string): [string] => [helper(word)];
  const { rows } = new RowReadingReplica(words(2, { 2: [] }, by(String)), numberedRows(3000, "Z")).migrate();
  const next = new RowReadingReplica(words(3, { 3: [] }, by((word) => word.toLowerCase())), rows);
  next.apply(next.page());
  assertThrows(() => next.ask(["count", ["z"]]), Error, "is being filled");
  next.migrate();
  assertEquals(next.ask(["count", ["z"]]), 1);
  assertThrows(() => next.ask(["count", ["z", "z"]]), Error, "the prefix is longer");
});

Deno.test("during a conversion, a call reads as much as before, and a key without room for its marker waits", () => {
  const next = words(2, { 2: each("words", (word) => `${word}!`) });
  next.restore(migrate(words(1, {}), numbered(45_000, "z")).save());
  next.apply(migrationUpdate(2), 100);
  assertEquals(next.ask("size"), 45_001);
  assertThrows(() => next.do("put", "k".repeat(1005)), Error, "must wait for the migration");
});

Deno.test("a version with previous can spread a definition that has other collections", () => {
  const First = defineMachine({
    name: "notes",
    collections: { a: collection<string, 1>(), b: collection<string, 1>() },
    commands: {},
  });
  const Second = defineMachine({
    ...First.definition,
    version: 2,
    previous: First,
    collections: { a: collection<string, 1>() },
    queries: {},
  });
  assertEquals(new Second().save(), []);
});
