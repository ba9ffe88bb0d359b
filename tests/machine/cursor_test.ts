import { collection, collectionsOf, type Key, machine, type Range } from "../../src/machine/machine.ts";
import { Random } from "../../src/machine/define/random.ts";
import { assertEquals, assertThrows } from "../assert.ts";

const Files = machine({
  name: "files",
  collections: { files: collection<Key, string>().index("byOwner", (owner) => [owner]) },
  commands: {
    add: ({ files }, [key, owner]: [Key, string]) => files.set(key, owner),
    remove: ({ files }, key: Key) => files.delete(key),
  },
  queries: {
    collection: ({ files }, range: Range<Key>) => files.scan(range),
    index: ({ files }, range: Range<Key>) => files.byOwner.scan(range as never),
  },
});

/** An empty part and digits resemble the end of an index entry. */
const PARTS = ["", "", "1", "2", "a", "a!", "ab", 1, -1];
const KINDS = {
  single: (random: Random) => random.pick(PARTS),
  list: (random: Random) => Array.from({ length: 1 + random.below(4) }, () => random.pick(PARTS)),
};

for (const [kind, keyOf] of Object.entries(KINDS)) {
  for (const query of ["collection", "index"] as const) {
    Deno.test(`a cursor of the ${query} continues after its ${kind} key in both directions, also if deleted`, () => {
      const random = new Random(7);
      const files = new Files();
      for (let count = 0; count < 150; count++) files.do("add", [keyOf(random), random.pick(["", "ann"])]);
      for (const reverse of [false, true]) {
        const all = files.ask(query, { reverse });
        for (const [position, [key, owner]] of all.entries()) {
          const range = { cursor: query === "index" ? [owner, key].flat() : key, reverse, limit: 2 };
          const expected = all.slice(position + 1, position + 3);
          assertEquals(files.ask(query, range), expected);
          files.do("remove", key);
          assertEquals(files.ask(query, range), expected);
          files.do("add", [key, owner]);
        }
      }
    });
  }
}

Deno.test("a cursor only narrows a scan's range, and `after` also skips keys that extend its key", () => {
  const files = new Files();
  for (const path of ["a", "b", "b/x", "c"]) files.do("add", [path.split("/"), path]);
  const paths = (range: Range<Key>) => files.ask("collection", range).map(([, path]) => path);
  assertEquals(paths({ after: ["b"] }), ["c"]);
  assertEquals(paths({ cursor: ["b"], prefix: ["b"] }), ["b/x"]);
  assertEquals(paths({ cursor: ["a"], from: ["c"] }), ["c"]);
  assertEquals(paths({ cursor: ["c"], before: ["b"], reverse: true }), ["a"]);
  assertEquals(paths({ cursor: null as never, limit: 1, reverse: true }), ["c"]);
});

Deno.test("scan and count refuse a bound outside the prefix, without quoting either", () => {
  const Mail = machine({
    name: "mail",
    collections: { mails: collection<Key, string>().index("byUser", (user) => [user, 1]) },
    commands: { add: ({ mails }, key: Key) => mails.set(key, "ann") },
  });
  const instance = new Mail();
  for (const key of [["ann", 1], ["ann", 2], "ann/a", "ann/b"]) instance.do("add", key);
  const { mails } = collectionsOf(instance);
  const cases = [[mails, ["ann"], [2]], [mails, ["ann"], ["bob"]], [mails, "ann/", "b"], [mails.byUser, ["ann"], [2]]];
  for (const [source, prefix, bound] of cases as [typeof mails, Key, Key][]) {
    for (const option of ["from", "after", "before", "cursor"]) {
      for (const read of [source.scan, source.count]) {
        const { message } = assertThrows(
          () => read({ prefix, [option]: bound }),
          Error,
          `${option}: ${Array.isArray(prefix) ? "[user, 2]" : '"user/b"'}`,
        );
        assertEquals(/ann|bob/.test(message), false, message);
      }
    }
  }
  assertEquals(mails.count({ prefix: ["ann"], from: ["ann", 2] }), 1);
  assertEquals(mails.count({ prefix: "ann/", before: "ann/b" }), 1);
  assertEquals(mails.count({ prefix: "ann/", after: "" }), 2);
  assertEquals(mails.byUser.count({ prefix: ["ann"], from: [] }), 4);
});

Deno.test("an index refuses a cursor that lacks the index key", () => {
  const files = new Files();
  assertThrows(() => files.ask("index", { cursor: 7 }), Error, "must be a list");
  assertThrows(() => files.ask("index", { prefix: ["ann"], cursor: ["docs"] }), Error, "must start with the prefix");
});

Deno.test("an index refuses a cursor that lacks the item's key, which would repeat its page", () => {
  const files = new Files();
  for (const key of [1, 2]) files.do("add", [key, "ann"]);
  for (const range of [{}, { prefix: ["ann"] }, { reverse: true }]) {
    assertThrows(() => files.ask("index", { ...range, cursor: ["ann"] }), Error, "and be complete");
  }
  assertEquals(files.ask("index", { prefix: ["ann"], cursor: ["ann", 1] }), [[2, "ann"]]);
  assertEquals(files.ask("index", { prefix: ["bob"], cursor: ["bob", 1] }), []);
});
