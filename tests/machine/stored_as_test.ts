import {
  collection,
  collectionsOf,
  each,
  machine,
  migrate,
  type MigrationStep,
  Refusal,
  type Schema,
  walk,
} from "../../src/machine/machine.ts";
import { programOf } from "../../src/machine/program.ts";
import { assertEquals, assertThrows } from "../assert.ts";
import { keyOf, repair, rowsOf, takeOver } from "./rows.ts";

const NAMES = ["events", "usage"];
const totals = collection<string, number>();

function original(data?: MigrationStep[]) {
  const Meter = machine({
    name: "meter",
    collections: { events: collection<string, number>(), totals },
    commands: { put: ({ events }, [id, units]: [string, number]) => events.set(id, units) },
    versions: data ? { 2: { data, calls: {} } } : {},
  });
  return new Meter();
}

function renamed(data?: MigrationStep[]) {
  const usage = collection<string, number>({ storedAs: "events" }).index("byUnits", (n) => [n], { unique: true });
  const Meter = machine({
    name: "meter",
    collections: { usage, totals },
    commands: { put: ({ usage }, [id, units]: [string, number]) => usage.set(id, units) },
    queries: { names: (collections) => Object.getOwnPropertyNames(collections) },
    versions: data ? { 2: { data, calls: {} } } : {},
  });
  return new Meter();
}

Deno.test("a renamed collection has the items of its stored name, and its writes survive a rollback", () => {
  const before = original();
  before.do("put", ["a", 1]);
  const after = takeOver(renamed(), before);
  after.do("put", ["b", 2]);
  repair(after, keyOf("events", "c"), 3);
  const items: [string, number][] = [["a", 1], ["b", 2], ["c", 3]];
  assertEquals(collectionsOf(after).usage.byUnits.scan(), items);
  assertEquals(collectionsOf(takeOver(original(), after)).events.scan(), items);
  assertEquals(rowsOf(after).filter(([key]) => key.includes("usage")), []);
});

Deno.test("calls, their refusals and collectionsOf have only the new name", () => {
  const meter = renamed();
  assertEquals(meter.ask("names"), ["usage", "totals"]);
  assertEquals(Object.keys(collectionsOf(meter)), ["usage", "totals"]);
  meter.do("put", ["a", 1]);
  const { data } = assertThrows(() => meter.do("put", ["b", 1]), Refusal);
  assertEquals(data, { code: "duplicate", collection: "usage", index: "byUnits" });
});

function stepsWith(name: string): MigrationStep[] {
  return [
    each(name, (units: number) => units * 10),
    walk(name, (db, [id, units]: [string, number]) => db.totals!.set(id, units), { uses: ["totals"] }),
    walk("totals", (db, [id, units]: [string, number]) => db[name]!.set(`${id}2`, units + 1), { uses: [name] }),
    (db) => db[name]!.set("count", db[name]!.count()),
  ];
}

Deno.test("steps and migrate take either name", () => {
  for (const inSteps of NAMES) {
    for (const inData of NAMES) {
      const meter = migrate(renamed(stepsWith(inSteps)), { version: 1, items: { [inData]: [["a", 1]] } });
      assertEquals(collectionsOf(meter).usage.scan(), [["a", 10], ["a2", 11], ["count", 2]]);
    }
  }
});

Deno.test("renaming a collection leaves the migration steps unchanged, so a running migration can continue", () => {
  const planOf = (meter: ReturnType<typeof original | typeof renamed>) =>
    programOf(meter)!.model.steps.map(({ id, target, uses }) => ({ id, target, uses }));
  for (const name of NAMES) assertEquals(planOf(renamed(stepsWith(name))), planOf(original(stepsWith("events"))));
});

Deno.test("a walk cannot access an undeclared collection by either its new or its stored name", () => {
  for (const name of NAMES) {
    const meter = renamed([walk("totals", (db) => db[name]!.count(), { uses: [] })]);
    const run = () => migrate(meter, { version: 1, items: { totals: [["a", 1]] } });
    assertThrows(run, Error, `walk has not declared the collection ${name}`);
  }
});

Deno.test("a collection's name or storedAs may not clash with those of another collection", () => {
  const as = (storedAs: string) => collection({ storedAs });
  const create = (collections: Schema) => new (machine({ name: "meter", collections, commands: {} }))();
  const clashes = [{ a: as("b"), b: totals }, { b: totals, a: as("b") }, { a: as("c"), b: as("c") }];
  for (const collections of [...clashes, { a: as("b"), b: as("a") }, { a: as("b"), b: as("c") }]) {
    assertThrows(() => create(collections), Error, "another collection has that name");
  }
  assertThrows(() => create({ a: as("commands") }), Error, 'cannot be called "commands"');
  create({ a: as("a"), b: as("constructor") });
});
