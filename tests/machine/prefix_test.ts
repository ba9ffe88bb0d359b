import { collection, collectionsOf, machine, migrate, type MigrationStep } from "../../src/machine/machine.ts";
import { refusalOf } from "../../src/machine/run/machine_errors.ts";
import { assertEquals, assertThrows } from "../assert.ts";

const common = {
  name: "shop",
  collections: { orders: collection<string, number>().index("bySize", (size) => [size]) },
  commands: {},
};
const DATA = { version: 1, items: { orders: [["a", 1], ["b", 2]] } } as const;

/** Each way to select items, as a function that returns how many it has found. */
function readersOf(Shop: ReturnType<typeof shopWith>): ((range: unknown) => number)[] {
  const { orders } = collectionsOf(migrate(new Shop(), DATA));
  return [orders, orders.bySize].flatMap((source) => [
    (range) => source.scan(range as never).length,
    (range) => source.count(range as never),
  ]);
}

const shopWith = (data: MigrationStep[] = []) => machine({ ...common, versions: { 2: { data, calls: {} } } });

Deno.test("a prefix of undefined or null is a bug in scan and count, of a collection and of an index", () => {
  for (const read of readersOf(shopWith())) {
    for (const prefix of [undefined, null]) {
      const error = assertThrows(() => read({ prefix }), Error, `the prefix is ${prefix}, which would select every`);
      assertEquals(refusalOf(error).code, refusalOf(assertThrows(() => read({ limit: -1 }), Error)).code);
    }
  }
});

Deno.test("scan and count throw if they are given a key instead of a range", () => {
  for (const read of readersOf(shopWith())) {
    for (const range of [null, 7, "", []]) assertThrows(() => read(range), Error, "is not a range");
  }
});

Deno.test("the prefix may be left out, and the other options may be undefined", () => {
  const unset = { cursor: undefined, from: undefined, after: null, before: undefined, limit: undefined };
  for (const read of readersOf(shopWith())) assertEquals([undefined, {}, unset].map(read), [2, 2, 2]);
});

Deno.test("a missing prefix halts a migration step", () => {
  const step: MigrationStep = ({ orders }) => void orders!.scan({ prefix: undefined });
  assertThrows(() => migrate(new (shopWith([step]))(), DATA), Error, "the prefix is undefined");
});
