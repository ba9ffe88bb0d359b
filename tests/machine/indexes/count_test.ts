// Where `count` is available. `model_test.ts` compares its answers with scans.
import { collection, defineMachine, migrate, walk } from "../../../src/machine/machine.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { KeyedReplica, RowReadingReplica } from "../keyed_replica.ts";
import { MachineCluster, NAMES } from "../machine_cluster.ts";
import { Board } from "./boards.ts";

const Notes = defineMachine({
  name: "notes",
  collections: { notes: collection<string, number>() },
  commands: {
    add({ notes }, key: string) {
      notes.set(key, 0);
      notes.set(key, notes.count());
    },
  },
  queries: { all: ({ notes }) => Object.fromEntries(notes.scan()) },
});

Deno.test("an index named count hides the method of its collection", () => {
  const Words = defineMachine({
    name: "words",
    migrations: {},
    collections: { words: collection<string, number>().index("count", (count) => [count]) },
    commands: { put: ({ words }, [word, count]: [string, number]) => words.set(word, count) },
    queries: { rarest: ({ words }) => words.count.scan({ limit: 1 }), size: ({ words }) => words.count.count() },
  });
  const words = new Words();
  words.do("put", ["a", 9]);
  words.do("put", ["b", 1]);
  assertEquals(words.ask("rarest"), [["b", 1]]);
  assertEquals(words.ask("size"), 2);
});

for (const [kind, Replica] of Object.entries({ derived: KeyedReplica, stored: RowReadingReplica })) {
  Deno.test(`counting a ${kind} index does not read its items`, () => {
    const replica = new Replica(new Board()).migrate();
    replica.do("fill", 600);
    replica.indexes.finish();
    assertEquals(replica.ask(["count", "todo"]), 600);
    const keys = replica.workspace();
    replica.run(["append", "todo"], keys);
    assert(keys.weight < 3000, `the command has a weight of ${keys.weight}`);
  });
}

for (const everyNode of [false, true]) {
  Deno.test(`upgrade counts the old items and its own (everyNode: ${everyNode})`, () => {
    const previous = defineMachine({ ...Notes.definition, everyNode });
    const cluster = new MachineCluster(previous);
    cluster.command("add", "old");
    cluster.Machine = defineMachine({
      ...previous.definition,
      version: 2,
      previous,
      upgrade({ notes }) {
        for (const key of ["first", "second"]) notes.set(key, notes.count());
      },
    });
    cluster.restart(NAMES);
    assertEquals(cluster.everywhere("all"), { old: 1, first: 1, second: 2 });
  });
}

Deno.test("the steps of a migration count what earlier ones have left, in a unit test and in a cluster", () => {
  const Next = defineMachine({
    ...Notes.definition,
    version: 2,
    migrations: {
      2: [
        walk("notes", ({ notes }, [key]) => key === "b" ? notes!.delete(key) : notes!.set(key, notes!.count())),
        ({ notes }) => notes.set("later", notes.count({ after: "a" })),
      ],
    },
  });
  const keys = ["a", "b", "c"];
  const expected = { a: 3, c: 2, later: 1 };
  assertEquals(migrate(new Next(), { version: 1, items: { notes: keys.map((key) => [key, 0]) } }).ask("all"), expected);
  const cluster = new MachineCluster(Notes);
  for (const key of keys) cluster.command("add", key);
  cluster.Machine = Next;
  cluster.restart(NAMES);
  assertEquals(cluster.everywhere("all"), expected);
});

Deno.test("before protocol version 7, count fails only in a command that runs on every node", () => {
  assertEquals(new MachineCluster(Notes, { newestVersion: 6 }).command("add", "a").outcome, "chosen");
  const cluster = new MachineCluster(defineMachine({ ...Notes.definition, everyNode: true }), {}, { newestVersion: 6 });
  const refused = cluster.command("add", "a");
  assertEquals(refused.outcome, "not_chosen");
  assertStringIncludes(refused.text!, "TypeError");
  cluster.restart(NAMES);
  assertEquals(cluster.command("add", "b").outcome, "chosen");
  assertEquals(cluster.everywhere("all"), { b: 1 });
});
