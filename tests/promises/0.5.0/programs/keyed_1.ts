// Opens the files that 0.5.0 wrote for a machine with collections, after one `add` for each of KEYS.
import { deepStrictEqual } from "node:assert";
import { cpSync } from "node:fs";
import { collection, defineMachine } from "@paxos/paxos/machine";
import { runNode } from "@paxos/paxos/server";

type Key = [number, string];
const KEYS: Key[] = [[-12, ""], [0, "a b/!#%"], [9, "ü € 😀"], [10, "x"], [Number.MAX_SAFE_INTEGER, "z"]];

const Counts = defineMachine({
  name: "counts",
  collections: { counts: collection<Key, { count: number }>() },
  commands: {
    add({ counts }, key: Key) {
      counts.set(key, { count: (counts.get(key)?.count ?? 0) + 1 });
    },
  },
  queries: { all: ({ counts }) => counts.scan() },
});

const stateDir = Deno.makeTempDirSync();
try {
  cpSync(new URL("../keyed", import.meta.url), stateDir, { recursive: true });
  await using node = await runNode({ machine: Counts, stateDir });
  const counts = node.client.machine<typeof Counts>();
  for (const key of KEYS) deepStrictEqual((await counts.do("add", key)).outcome, "chosen");
  const all = await counts.ask("all");
  deepStrictEqual(all.outcome === "value" && all.answer, KEYS.map((key) => [key, { count: 2 }]));
} finally {
  Deno.removeSync(stateDir, { recursive: true });
}
