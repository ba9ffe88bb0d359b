// What an index key may be, and how it sorts.
import { entryOf, itemIn } from "../../../src/machine/indexes/index_entry.ts";
import { encodeKey } from "../../../src/machine/define/key_encoding.ts";
import { collection, type IndexKey, type Key, machine, type Range } from "../../../src/machine/machine.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { assertEquals, assertThrows } from "../../assert.ts";

/** Returns a machine whose item N has the Nth part as its index key. */
function indexOf(parts: readonly unknown[]) {
  const Machine = machine({
    name: "parts",
    collections: { items: collection<number, 0>().index("by", (_, id) => [parts[id] as number]) },
    commands: { fill: ({ items }) => parts.forEach((_, id) => items.set(id, 0)) },
    queries: {
      ids: ({ items }, range: Range<IndexKey>) => items.by.scan(range as never).map(([id]) => id),
      count: ({ items }, range: Range<IndexKey>) => items.by.count(range as never),
      numbers: ({ items }) => items.by.count({ from: [-Infinity], before: [Infinity] }),
    },
  });
  const instance = new Machine();
  instance.do("fill");
  return instance;
}

const POSITIVE = [
  Number.MIN_VALUE,
  0.1,
  1,
  1 + Number.EPSILON,
  9.5,
  10,
  2 ** 52 - 0.5,
  2 ** 53 - 1,
  2 ** 53,
  1e21,
  Number.MAX_VALUE,
];
const NUMBERS = [...POSITIVE.map((number) => -number).reverse(), 0, ...POSITIVE];

Deno.test("the order is empty text, booleans, numbers of any size and other text, also as bounds and cursors", () => {
  // With descending parts, the IDs cannot put two keys in order that are wrongly equal.
  const parts = ["", false, true, ...NUMBERS, " ", "#1", "1", "true"].reverse();
  const instance = indexOf(parts);
  const ids = [...parts.keys()].reverse();
  const check = (range: Range<IndexKey>, expected: number[]) => {
    assertEquals(instance.ask("ids", range), expected, JSON.stringify(range));
    assertEquals(instance.ask("count", range), expected.length, JSON.stringify(range));
  };
  for (const [position, id] of ids.entries()) {
    const part = parts[id]!;
    check({ prefix: [part] }, [id]);
    check({ from: [part] }, ids.slice(position));
    check({ after: [part] }, ids.slice(position + 1));
    check({ before: [part] }, ids.slice(0, position));
    check({ cursor: [part, id], limit: 2 }, ids.slice(position + 1, position + 3));
    check({ cursor: [part, id], reverse: true }, ids.slice(0, position).reverse());
  }
  assertEquals(instance.ask("numbers"), NUMBERS.length);
});

Deno.test("random numbers of all magnitudes sort by value, and -0 equals 0", () => {
  const random = new Random(1);
  const drawn = Array.from({ length: 500 }, () => (random.unit() - 0.5) * 2 ** (random.below(90) - 20));
  const parts = [0, -0, ...drawn, ...drawn.map(Math.floor), ...drawn.map(Math.ceil)];
  assertEquals(indexOf(parts).ask("ids", {}), [...parts.keys()].sort((a, b) => parts[a]! - parts[b]!));
});

Deno.test("set refuses an item whose index key has an invalid part or is too long", () => {
  for (const part of [NaN, Infinity, -Infinity, null, undefined, {}, [1]]) {
    assertThrows(() => indexOf([part]), Error, "the index items.by must return a list");
  }
  assertThrows(() => indexOf(["x".repeat(2048)]), Error, "use a shorter one");
  assertThrows(() => indexOf([1]).ask("ids", { from: [null as never] }), Error, "cannot have null");
});

Deno.test("the error for an invalid index key names the parts that JSON would disguise", () => {
  const entryFor = (parts: unknown) => () =>
    entryOf(
      { name: "by", fullName: "items.by", hash: 0, isUnique: false, keyOf: () => parts as never },
      encodeKey(1),
      "0",
    );
  assertThrows(entryFor(["ann", new Date(0)]), Error, 'not ["ann",a Date]');
  assertThrows(entryFor([NaN, undefined, null]), Error, "not [NaN,undefined,null]");
  assertThrows(entryFor(new Date(0)), Error, "not a Date");
});

Deno.test("each pair of an index key and an item has an entry of its own, which gives back the item's ID", () => {
  const odd = ["", "!", "a!1", "/", "%21", "#a1", " ", "\0", "😀", "2", 0, -12];
  const lists = odd.flatMap((part) => [[part], [part, ""], ["", part, ""]]);
  const keys: Key[] = [...odd, ...lists, Array(12).fill("")];
  const indexKeys = [[], [true, -0.5], ...lists];
  const entries = new Set<string>();
  for (const parts of indexKeys) {
    for (const id of keys.map((key) => encodeKey(key))) {
      const entry = entryOf(
        { name: "by", fullName: "items.by", hash: 0, isUnique: false, keyOf: () => parts },
        id,
        "0",
      )!;
      assertEquals(itemIn(entry)[0], id, entry);
      entries.add(entry);
    }
  }
  assertEquals(entries.size, indexKeys.length * keys.length);
});
