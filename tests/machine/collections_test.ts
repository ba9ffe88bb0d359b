// Machines without a cluster.
import { decodeKey, encodeKey } from "../../src/machine/define/key_encoding.ts";
import { type Collection, collection, type Key, machine, type Range, setTime } from "../../src/machine/machine.ts";
import { Random } from "../../src/machine/define/random.ts";
import { compareKeys } from "../../src/common/key_order.ts";
import { assertEquals, assertThrows } from "../assert.ts";
import { sampledTest } from "../permissions.ts";
import Queue from "./examples/queue.ts";

type Items = Collection<Key, unknown>;

/** Runs closures as commands and queries. */
function scripted() {
  let body: (items: Items) => unknown;
  const Machine = machine({
    name: "scripted",
    collections: { item: collection(), items: collection(), items2: collection() },
    commands: {
      run: ({ items }) => body(items),
      surround: ({ item, items2 }) => [item.set("a", 1), items2.set("", 1)],
      keep: ({ items }, value: object) => (items.set("constructor", value), items.get("constructor")),
    },
    queries: { run: ({ items }) => body(items as unknown as Items) },
  });
  const instance = new Machine();
  instance.do("surround");
  const run = (next: typeof body) => (body = next, instance.do("run"));
  const ask = (next: typeof body) => (body = next, instance.ask("run"));
  return { instance, run, ask };
}

const CHARACTERS = [...'\0 !"#%&/a0é\uffff😀', "\ud800"];
const text = (random: Random) => Array.from({ length: random.below(3) }, () => random.pick(CHARACTERS)).join("");
const number = (random: Random) => random.pick([0, 1, 9, 10, 99, 1e12, 2 ** 53 - 1]) * random.pick([1, -1]) + 0;
const KINDS = {
  text,
  number,
  list: (random: Random) => [text(random).slice(0, 1), number(random), text(random)],
};

/** Compares as many parts as the second key has. */
function compare(a: Key, b: Key): number {
  if (typeof b === "object") return b.map((part, at) => compare((a as Key[])[at]!, part)).find(Boolean) ?? 0;
  return typeof b === "number" ? a as number - b : compareKeys(a as string, b);
}

/** Makes a bound start with the prefix. */
function within(prefix: Key | undefined, bound: Key | undefined): Key | undefined {
  if (prefix === undefined || bound === undefined) return bound;
  if (typeof prefix === "object") return [...prefix, ...(bound as typeof prefix).slice(prefix.length)];
  return typeof prefix === "string" ? prefix + bound : prefix;
}

for (const [kind, keyOf] of Object.entries(KINDS)) {
  sampledTest(`a collection with ${kind} keys agrees with a sorted list, also after commands that throw`, (scale) => {
    const random = new Random(78);
    const { run, ask } = scripted();
    const bound = () => {
      const key = keyOf(random);
      return random.chance(0.65) ? undefined : Array.isArray(key) ? key.slice(0, 1 + random.below(3)) : key;
    };
    let committed: [Key, number][] = [];
    for (let round = 0; round < scale(50, 200); round++) {
      let model = committed;
      const fails = random.chance(0.2);
      const command = (items: Items) => {
        for (let step = 0; step < 12; step++) {
          const key = random.chance(0.4) && model.length > 0 ? random.pick(model.slice(0, 3))[0] : keyOf(random);
          const old = model.find(([other]) => compare(other, key) === 0);
          assertEquals(items.get(key), old?.[1]);
          model = model.filter((item) => item !== old);
          if (random.chance(0.4)) assertEquals(items.delete(key), old !== undefined);
          else {
            items.set(key, step);
            model.push([key, step]);
            model.sort(([a], [b]) => compare(a, b));
          }
          const prefix = bound();
          const [from, after, before] = [bound(), bound(), bound()].map((key) => within(prefix, key));
          const limit = random.below(6);
          const expected = model.filter(([key]) =>
            (prefix === undefined || (typeof key === "string" ? key.startsWith(`${prefix}`) : !compare(key, prefix))) &&
            (from === undefined || compare(key, from) >= 0) && (after === undefined || compare(key, after) > 0) &&
            (before === undefined || compare(key, before) < 0)
          );
          const range = { ...(prefix !== undefined && { prefix }), from, after, before, limit };
          assertEquals(items.scan(range), expected.slice(0, limit));
          const reversed = items.scan({ ...range, reverse: true });
          assertEquals(reversed, expected.toReversed().slice(0, limit));
        }
        if (fails) throw new Error("undone");
        committed = model;
      };
      if (fails) assertThrows(() => run(command), Error, "undone");
      else run(command);
    }
    assertEquals(ask((items) => items.scan()), committed);
  });
}

Deno.test("the stored form of keys never changes", () => {
  const keys = ["alice/a-b.c", "5% #1!", 0, 42, -42, [1700000000000, "a b"], [""]];
  const stored = ["alice/a-b.c", "5%25%20%231%21", "#a0", "#b42", "#Y57", "#m1700000000000!a%20b!", "!"];
  assertEquals(keys.map((key) => encodeKey(key)), stored);
  assertEquals(stored.map(decodeKey), keys);
});

Deno.test("the names of inherited properties are ordinary data", () => {
  const json = '{"constructor":"toString","__proto__":{"valueOf":["constructor",null]}}';
  assertEquals(JSON.stringify(scripted().instance.do("keep", JSON.parse(json))), json);
});

Deno.test("a mistake in a command is named and changes nothing", () => {
  const { run, ask, instance } = scripted();
  const before = instance.save();
  const cycle: unknown[] = [];
  cycle.push(cycle);
  const recurse = (items: Items, depth = 0): unknown => [items.set(depth, 1), recurse(items, depth + 1)];
  const mistakes: [string, (items: Items) => unknown][] = [
    ["cannot store NaN", (items) => items.set("a", { sum: NaN })],
    ["cannot store undefined", (items) => items.set("a", undefined)],
    ["cannot store a Map", (items) => items.set("a", [new Map()])],
    ["nested more than 128", (items) => items.set("a", cycle)],
    ["not 1.5", (items) => items.set(1.5, 1)],
    ["not []", (items) => items.set([], 1)],
    ["not undefined", (items) => items.get(undefined!)],
    ["1024 is the limit", (items) => items.set("k".repeat(1024), 1)],
    ["2000000 is the limit", (items) => items.set("a", "é".repeat(1e6))],
    ["more than 2000000", (items) => items.set("a", "x".repeat(2e6))],
    ["changes more than 2200000", (items) => [1, 2, 3].map((key) => items.set(key, "x".repeat(1e6)))],
    ["more than 100000", () => "é".repeat(50_000)],
    ["no option descending", (items) => items.scan({ descending: true } as Range<Key>)],
    ["not null", (items) => items.scan({ limit: null! })],
    ["must not be async", () => Promise.reject(new Error("late"))],
    ["stack", recurse],
    ["touches more than", (items) => {
      while (true) items.get("a");
    }],
  ];
  for (const [message, mistake] of mistakes) {
    assertThrows(() => run((items) => (items.set("first", 1), mistake(items))), Error, message);
  }
  assertThrows(() => ask((items) => items.set("a", 1)), Error, "only a command");
  assertEquals(instance.save(), before);
});

Deno.test("a command can remove the first item 10,000 times within its limit", () => {
  const { run } = scripted();
  run((items) => Array.from({ length: 10_001 }, (_, key) => items.set(key, key)).length);
  const left = run((items) => {
    for (let count = 0; count < 10_000; count++) items.delete(items.scan({ limit: 1 })[0]![0]);
    return items.scan();
  });
  assertEquals(left, [[10_000, 10_000]]);
});

Deno.test("the queue delivers a job again after its timeout, five times in all", () => {
  const queue = new Queue();
  const take = () => queue.do("take", { count: 10, timeoutMs: 1000 });
  queue.do("add", ["a"]);
  const first = take()[0]!;
  for (let attempt = 2; attempt <= 6; attempt++) {
    setTime(queue, 1000 * attempt - 1001);
    assertEquals(take(), []);
    setTime(queue, 1000 * attempt - 1000);
    assertEquals(take().map(({ attempts }) => attempts), attempt <= 5 ? [attempt] : []);
    assertEquals(queue.do("finish", [first.receipt]), [false]);
  }
  assertEquals(queue.ask("failed"), [[1, "a"]]);
  // @ts-expect-error The argument is typed.
  assertThrows(() => queue.do("add", [5]));
});

Deno.test("a collection whose name could overlap the keys of another is refused", () => {
  const create = () => new (machine({ name: "queue", collections: { "a/b": collection() }, commands: {} }))();
  assertThrows(create, Error, 'cannot be called "a/b"');
});
