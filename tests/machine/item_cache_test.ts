// Queries must not be able to tell the cache of parsed items from parsing each item again.
import { Call } from "../../src/machine/run/call.ts";
import { collection, each, machine, type Range } from "../../src/machine/machine.ts";
import { Random } from "../../src/machine/define/random.ts";
import { ReadSet } from "../../src/machine/run/queries/read_set.ts";
import type { Rows } from "../../src/machine/run/workspace.ts";
import { cacheBytesFor } from "../../src/node/status/headroom.ts";
import { assert, assertEquals } from "../assert.ts";
import { MachineReplica } from "./machine_replica.ts";

const PLACE = { instanceNumber: 1, position: 0, now: 0 };

/** As text, because `set` would not store all of them like this. */
const TEXTS = [
  '{"a":1,"b":"x"}',
  '{"b":{"c":[1,{"d":[]}]},"2":null,"1":true}',
  '{"__proto__":{"a":1}}',
  '{"__proto__":7,"constructor":"x"}',
  '[{"__proto__":[{"__proto__":null}]}]',
  '{"a\\\\":[1],"a\\"":{"toString":2}}',
  "[-0,1e21]",
  '"\\ud800 é €"',
  "null",
  "0",
  `${"[".repeat(40)}${"]".repeat(40)}`,
  JSON.stringify(Object.fromEntries(Array.from({ length: 110 }, (_, at) => [`f${at}`, [at]]))),
];

/** Unlike JSON, this shows prototypes, frozen objects and `-0`. It then changes every part of the value. */
function describeAndSpoil(value: unknown): string {
  if (typeof value !== "object" || value === null) return Object.is(value, -0) ? "-0" : `${typeof value} ${value}`;
  const isPlain = Object.getPrototypeOf(value) === (Array.isArray(value) ? Array : Object).prototype;
  const fields = Object.entries(value).map(([name, part]) => `${name}: ${describeAndSpoil(part)}`);
  const text = `${Array.isArray(value)} ${isPlain} ${Object.isFrozen(value)} {${fields}}`;
  for (const name of [...Object.keys(value), "added"]) Object.defineProperty(value, name, { value: "spoiled" });
  return text;
}

type Id = [number];
type Scan = { from: "items" | "bySize" | "other"; range: Range<Id> };

function machineOf(version: number) {
  const wrap = each("items", (value: unknown) => [value]);
  const Machine = machine({
    name: "cached",
    versions: Object.fromEntries(Array.from({ length: version - 1 }, (_, at) => [at + 2, { data: wrap, calls: {} }])),
    collections: {
      items: collection<Id, unknown>().index("bySize", (value) => [JSON.stringify(value).length % 5]),
      // Its index has the same entries for other items.
      other: collection<Id, unknown>().index("bySize", (value) => [JSON.stringify(value).length % 5]),
    },
    commands: {
      put: (all, [name, id, text]: ["items" | "other", number, string | null]) =>
        text === null ? all[name].delete([id]) : all[name].set([id], JSON.parse(text)),
    },
    queries: {
      scan: ({ items, other }, { from, range }: Scan) =>
        describeAndSpoil({ items, bySize: items.bySize, other: other.bySize }[from].scan(range)),
    },
  });
  return new Machine();
}

/** Returns all that a node learns from a query. */
function ask(replica: MachineReplica, rows: Rows, scan: Scan, maxWeight?: number): unknown {
  const reads = new ReadSet();
  const keys = Object.assign(replica.workspace(rows, false, maxWeight), { reads });
  let answer;
  try {
    const query = new Call("query", JSON.stringify(["scan", scan]));
    answer = keys.run(replica.program, query, () => replica.program.query(keys, query.text, PLACE));
  } catch (error) {
    answer = String(error);
  }
  return { answer, weight: keys.weight, keys: [...reads.keys], ranges: reads.ranges };
}

function withoutCache({ store: { rows } }: MachineReplica): Rows {
  return { get: (key) => rows.get(key), from: (key) => rows.from(key), before: (key) => rows.before(key) };
}

function filled(count: number): MachineReplica {
  const replica = new MachineReplica(machineOf(1)).migrate();
  for (let id = 0; id < count; id++) replica.do("put", ["items", id, TEXTS[0]]);
  return replica;
}

/** Returns how many items a scan of all of them parses. */
function parsedBy(replica: MachineReplica): number {
  const { parse } = JSON;
  let count = 0;
  JSON.parse = (text) => (count += Number(text === TEXTS[0]), parse(text));
  try {
    ask(replica, replica.store.rows, { from: "items", range: {} });
  } finally {
    JSON.parse = parse;
  }
  return count;
}

for (const seed of [1, 2, 3, 4, 5, 6]) {
  Deno.test(`scans give the same answers, weights and read sets with and without the cache, with seed ${seed}`, () => {
    const random = new Random(seed, 1);
    const below = (limit: number) => Math.floor(random.unit() * limit);
    const pick = <T>(values: readonly T[]): T => values[below(values.length)]!;
    // The larger store splits its leaves, which moves rows.
    const size = seed % 2 === 0 ? 20 : 400;
    let version = 1;
    let replica = new MachineReplica(machineOf(version)).migrate();
    let backup = replica.rows;
    let hits = 0;
    const put = () => replica.run(["put", [pick(["items", "items", "other"]), below(size), pick([null, ...TEXTS])]]);
    const compare = (count: number) => {
      replica.indexes.finish();
      const cache = replica.store.rows.cache;
      const find = Object.getPrototypeOf(cache).find.bind(cache);
      cache.find = (name) => {
        const found = find(name);
        hits += Number(found !== undefined);
        return found;
      };
      while (count-- > 0) {
        const from = pick(["items", "bySize", "other"] as const);
        const start: Id = [from === "items" ? below(size) : below(5)];
        const scan = { from, range: { from: start, limit: pick([1, 8, 30]), reverse: below(2) === 0 } };
        const maxWeight = below(10) === 0 ? below(3000) : undefined;
        const expected = ask(replica, withoutCache(replica), scan, maxWeight);
        assertEquals(ask(replica, replica.store.rows, scan, maxWeight), expected);
      }
    };
    for (let step = 1; step <= 240; step++) {
      const { rows } = replica.store;
      if (step % 80 === 0) {
        replica = new MachineReplica(machineOf(++version), replica.rows);
        do {
          replica.apply(replica.page(() => below(40) === 0));
          compare(5);
        } while (replica.data().layout.steps.length > 0);
        backup = replica.rows;
      } else if (step % 80 === 20) backup = replica.rows;
      else if (step % 80 === 40) rows.load(backup);
      else if (step % 80 === 60) rows.cache.resize(pick([0, 20_000, Infinity]));
      else if (below(4) === 0) {
        for (const [key, value] of put()) replica.store.write(key, value, 1);
        ask(replica, rows, { from: "items", range: {} });
        rows.rollBack();
      } else if (below(3) === 0) {
        replica.apply([[`_machine/items/#a${below(10)}!`, pick(TEXTS)]]);
      } else for (let count = below(size / 20 + 2); count > 0; count--) replica.apply(put());
      compare(3);
    }
    assert(hits > 200, `only ${hits} items have come from the cache`);
  });
}

Deno.test("repeated scans stop parsing, except for an item that has changed", () => {
  const replica = filled(300);
  assertEquals(Array.from({ length: 60 }, () => parsedBy(replica)).slice(-2), [0, 0]);
  replica.do("put", ["items", 7, TEXTS[0]!.replace("1", "2")]);
  replica.do("put", ["items", 7, TEXTS[0]]);
  replica.do("put", ["items", 0, null]);
  assertEquals(parsedBy(replica), 1);
});

Deno.test("the cache stays within its limit, and is emptied before the heap is too full for a write", () => {
  const replica = filled(300);
  const cache = replica.store.rows.cache;
  cache.resize(50_000);
  for (let count = 0; count < 60; count++) {
    parsedBy(replica);
    assert(cache.bytes < 51_000, `the cache has ${cache.bytes} bytes`);
  }
  cache.resize(cacheBytesFor(1_000_000));
  assertEquals([parsedBy(replica), cache.bytes], [300, 0]);
});

Deno.test("a command's scans leave the cache alone, because it lacks the command's writes", () => {
  const replica = filled(10);
  replica.ask(["scan", { from: "items", range: {} }]);
  assertEquals(replica.store.rows.cache.bytes, 0);
});
