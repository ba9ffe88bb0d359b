// Where `count` is available. `model_test.ts` compares its answers with scans.
import { collection, machine, migrate, walk } from "../../../src/machine/machine.ts";
import { assert, assertEquals } from "../../assert.ts";
import { MachineReplica } from "../machine_replica.ts";
import { MachineCluster, NAMES } from "../machine_cluster.ts";
import { Board } from "./boards.ts";
import { machineOptions } from "../machines.ts";

const NOTES = machineOptions({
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
const Notes = machine(NOTES);

Deno.test("an index named count hides the method of its collection", () => {
  const Words = machine({
    name: "words",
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

Deno.test("counting an index does not read its items", () => {
  const replica = new MachineReplica(new Board()).migrate();
  replica.do("fill", 600);
  replica.indexes.finish();
  assertEquals(replica.ask(["count", "todo"]), 600);
  const keys = replica.workspace();
  replica.run(["append", "todo"], keys);
  assert(keys.weight < 3000, `the command has a weight of ${keys.weight}`);
});

Deno.test("count() in a migration step sees the writes of earlier steps, in a unit test and in a cluster", () => {
  const Next = machine({
    ...NOTES,
    versions: {
      2: {
        data: [
          walk("notes", ({ notes }, [key]) => key === "b" ? notes!.delete(key) : notes!.set(key, notes!.count())),
          ({ notes }) => notes.set("later", notes.count({ after: "a" })),
        ],
        calls: {},
      },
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
