// How the writes of a cluster reach its indexes and their live queries, and what that costs.
import { ReadSet } from "../../../src/machine/run/queries/read_set.ts";
import { assert, assertEquals, assertThrows } from "../../assert.ts";
import { commitsIn } from "../commits.ts";
import { MachineReplica } from "../machine_replica.ts";
import { MachineCluster, MODES } from "../machine_cluster.ts";
import { watch } from "../watch.ts";
import { Board, boardWith, callAt } from "./boards.ts";

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`index functions run once per item in the background, not while an entry is applied, ${mode}`, () => {
    let calls = 0;
    const Counting = boardWith({ keyOf: (column) => (cluster.running === follower && calls++, column) });
    const cluster: MachineCluster = new MachineCluster(Counting, { nodeClass });
    const follower = cluster.masters[0] === "B" ? "C" : "B";
    const { state } = cluster.node(follower);
    cluster.propose(cluster.masters[0] ?? "A", '["fill",5]');
    assert(cluster.runUntil(() => state.store.rows.get("_machine/cards/#a4") !== undefined));
    assertEquals(calls, 0);
    assert(cluster.runUntil(() => state.indexes!.all.every(({ backlog }) => backlog === 0), 100));
    assertEquals(cluster.everywhere("count", "todo"), 5);
    assertEquals(calls, 5);
  });

  Deno.test(`a command counts what the earlier commands of its entry have written, ${mode}`, () => {
    const cluster = new MachineCluster(Board, { nodeClass });
    const calls = Array.from({ length: 5 }, () => cluster.propose(cluster.masters[0] ?? "A", '["append","todo"]'));
    cluster.run(500);
    assert(cluster.chain.values().some((entry) => commitsIn(entry).length > 1));
    assertEquals(calls.map(([answer]) => Number(Object(answer).text)), [1, 2, 3, 4, 5]);
  });

  Deno.test(`live counts follow an item that leaves, returns or is added, ${mode}`, () => {
    const cluster = new MachineCluster(Board, { nodeClass });
    cluster.command("fill", 3);
    const todo = watch(cluster, "count", "todo");
    const done = watch(cluster, "count", "done");
    const size = watch(cluster, "size");
    for (const move of [[1, "done"], [1, "todo"], [3, "other"], [4, "todo"]]) {
      callAt(cluster, "A", "command", "move", move);
      cluster.run(300);
    }
    assertEquals(todo.values(), [3, 2, 3, 4]);
    assertEquals(done.values(), [0, 1, 0]);
    assertEquals(size.values(), [3, 4, 5]);
  });
}

Deno.test("a live count notices an item that leaves and returns before background indexing runs", () => {
  const replica = new MachineReplica(new Board()).migrate();
  replica.do("fill", 3);
  replica.indexes.finish();
  replica.do("move", [1, "done"]);
  const reads = new ReadSet();
  assertEquals(replica.ask(["count", "todo"], reads), 2);
  replica.do("move", [1, "todo"]);
  assert(replica.slice(10).some((key) => reads.ranges.some(({ start, end }) => start <= key && key < end)));
});

Deno.test("a scan is refused until background indexing has run if too many items await indexing", () => {
  const replica = new MachineReplica(new Board()).migrate();
  replica.indexes.finish();
  replica.do("fill", 5);
  const index = replica.indexes.all.find(({ definition }) => definition.name === "cards.byColumn")!;
  while (index.backlog <= 100_000) index.mark(`_machine/cards/deleted${index.backlog}`);
  assertThrows(() => replica.ask(["count", "todo"]), Error, "is being filled");
  replica.slice(1);
  assertEquals(replica.indexes.outage, null);
});

Deno.test("indexes may be larger than the quota, and the status has their size", () => {
  const cluster = new MachineCluster(boardWith({ keyOf: (column) => column.repeat(250) }));
  const usageAfter = (...call: unknown[]) => {
    assertEquals(cluster.command(...call).outcome, "chosen");
    cluster.run(100);
    return cluster.node("A").execution.health.size.usage!;
  };
  cluster.write({ value: null, steps: [], quota: 10_000 });
  const empty = usageAfter("fill", 0);
  const { keys, bytes, maxBytes, indexBytes = 0 } = usageAfter("fill", 100);
  assertEquals(keys, empty.keys + 100);
  assertEquals(maxBytes, 10_000);
  assert(bytes < maxBytes);
  assert(indexBytes > 100_000);
  assertEquals(usageAfter("move", [0, ""]).indexBytes, indexBytes - 1000);
});
