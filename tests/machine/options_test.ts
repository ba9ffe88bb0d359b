import { action, collection, collectionsOf, each, machine, migrate, withSchema } from "../../src/machine/machine.ts";
import { assertEquals, assertThrows } from "../assert.ts";
import { text } from "./schemas.ts";

const MINIMAL = { name: "shop", collections: { orders: collection<number, number>() }, commands: {} };

function create(options: object) {
  return machine({ ...MINIMAL, ...options });
}

function assertRefused(options: object, message: string): void {
  assertThrows(() => new (create(options))(), Error, message);
}

Deno.test("machine has version 1, a time limit and idempotency keys by default", () => {
  for (const unset of [{}, { timeLimitMs: undefined, idempotencyTtlMs: undefined, buildId: undefined }]) {
    const { version, timeLimitMs, idempotencyTtlMs } = create(unset).definition;
    assertEquals([version, timeLimitMs, idempotencyTtlMs], [1, 1000, 3_600_000]);
  }
  const { timeLimitMs, idempotencyTtlMs } = create({ timeLimitMs: 5, idempotencyTtlMs: 2000 }).definition;
  assertEquals([timeLimitMs, idempotencyTtlMs], [5, 2000]);
});

Deno.test("a machine's version is the highest in `versions`, and the oldest entries may be deleted", () => {
  const Shop = create({ versions: { 4: { calls: {} }, 3: { data: each("orders", (n: number) => n + 1), calls: {} } } });
  assertEquals(Shop.definition.version, 4);
  const shop = migrate(new Shop(), { version: 2, items: { orders: [[1, 1]] } });
  assertEquals(collectionsOf(shop).orders.scan(), [[1, 2]]);
  assertThrows(() => migrate(new Shop(), { version: 1 }), Error);
});

Deno.test("machine refuses an unknown option, and needs collections and commands", () => {
  assertRefused({ timeLimit: 1 }, "shop cannot have the option timeLimit: leave it out, or use name, collections");
  assertRefused({ cutsLongArguments: true }, "shop cannot have the option cutsLongArguments: leave it out");
  for (const option of ["collections", "commands"]) assertRefused({ [option]: undefined }, "needs collections and");
  assertThrows(() => machine(undefined as never), Error, "a machine needs collections and commands");
});

Deno.test("machine refuses versions with a gap, without calls, or with anything but steps", () => {
  const calls = {};
  for (const keys of [["1"], ["2", "4"], ["2.5"], ["02"], ["two"]]) {
    const versions = Object.fromEntries(keys.map((key) => [key, { calls }]));
    assertRefused({ versions }, `cannot have version ${keys.at(-1)}: number the versions from 2`);
  }
  assertRefused({ versions: [{ calls }] }, "must be an object");
  assertRefused({ versions: { 2: { data: [] } } }, "version 2 of shop does not say which calls it has changed");
  for (const version of [each("orders", Number), [], null, { calls, steps: [] }, { calls, data: undefined }]) {
    assertRefused({ versions: { 2: version } }, "version 2 of shop is invalid");
  }
  assertRefused({ versions: { 2: { calls, data: [undefined] } } }, "use each, walk or eachTimer");
  assertRefused({ versions: { 2: { calls, data: each("order", Number) } } }, 'needs the collection "order"');
  assertRefused({ versions: { 2: { calls: { buy: {} } } } }, "leads to no command or query");
});

Deno.test("machine refuses a command with four parameters, also inside withSchema", () => {
  const buy = (_: unknown, _id: string, _moment: unknown, _timers: unknown) => {};
  for (const command of [buy, withSchema(text, buy), withSchema(text, withSchema(text, buy))]) {
    assertRefused({ commands: { buy: command } }, "the command buy has four parameters");
  }
});

Deno.test("machine refuses a collection, action, command or query of the wrong type", () => {
  for (const orders of [undefined, collection, text]) assertRefused({ collections: { orders } }, "not a collection");
  for (const mail of [undefined, action, () => {}]) assertRefused({ actions: { mail } }, "mail is not an action");
  assertRefused({ commands: { buy: undefined } }, "the command buy is not a function");
  assertRefused({ queries: { all: undefined } }, "the query all is not a function");
});

const declare = collection as (options: unknown) => { index(name: string, keyOf: unknown, options: unknown): object };
const indexWith = (options: unknown) => declare(undefined).index("byEmail", () => ["ann"], options);

Deno.test("machine refuses a wrong option of a collection or index", () => {
  const mistakes = [
    [declare({ value: undefined }), "value of the collection orders must be a Standard Schema"],
    [declare({ key: String }), "key of the collection orders must be a Standard Schema"],
    [declare({ value: text, stored: "x" }), "the collection orders cannot have the option stored"],
    [declare({ storedAs: undefined }), "storedAs of the collection orders must be a name"],
    [declare({ storedAs: "a/b" }), 'a collection cannot be called "a/b"'],
    [indexWith({ unique: "yes" }), "the options of the index orders.byEmail are invalid"],
    [indexWith({ unique: true, sparse: true }), "the options of the index orders.byEmail are invalid"],
  ] as const;
  for (const [orders, message] of mistakes) {
    assertRefused({ collections: { orders } }, message);
  }
});

Deno.test("machine refuses arguments of collection and index that are not their options", () => {
  const collections = [...["name"].map(collection), ...[text, { valu: text }, null].map(declare)];
  for (const orders of [...collections, ...[true, { uniqe: true }].map(indexWith)]) {
    assertRefused({ collections: { orders } }, "orders");
  }
});
