// When a node again tries the items on which an index function has thrown.
import { assert, assertEquals } from "../../assert.ts";
import { LoopingCluster, MachineCluster, spend } from "../machine_cluster.ts";
import { assertSeen } from "../operator_view.ts";
import { Board, boardWith, readAt, troublesOf } from "./boards.ts";

Deno.test("a failed index recovers once its function stops throwing, and retries few items until then", async () => {
  const cluster = new MachineCluster(Board);
  cluster.command("fill", 100);
  cluster.command("move", [0, "bad"]);
  cluster.run(2000);
  let isSetUp = false;
  let runs = 0;
  cluster.Machine = boardWith({
    keyOf(column) {
      runs++;
      if (!isSetUp) throw new ReferenceError("a helper is missing");
      if (column === "bad") throw new Error("no such column");
      return column;
    },
  });
  cluster.restart(["A"]);
  runs = 0;
  cluster.run(10_000);
  assertEquals(troublesOf(cluster, "A"), ["index_failed"]);
  assert(runs > 0 && runs < 5, `the function ran ${runs} times`);
  isSetUp = true;
  cluster.run(60_000);
  assertEquals(cluster.command("move", [0, "todo"]).outcome, "chosen");
  cluster.run(3000);
  assertEquals(readAt(cluster, "A", "count", "todo"), 100);
  await assertSeen(cluster, "ABC ready, nothing fails: other_file");
});

Deno.test("an index function that blocks its node before it throws is not retried for a minute", () => {
  const cluster = new LoopingCluster(Board);
  cluster.command("fill", 1);
  cluster.run(100);
  const triedAtMs = new Set<number>();
  cluster.Machine = boardWith({
    // Under a lower limit, the index would halt before the function throws.
    timeLimitMs: 2000,
    keyOf() {
      triedAtMs.add(cluster.nowMs);
      spend(1500);
      throw new Error("no such column");
    },
  });
  cluster.isArmed = true;
  cluster.restart(["A"]);
  assertEquals(troublesOf(cluster, "A"), ["index_failed"]);
  const tries = triedAtMs.size;
  const lastMs = Math.max(...triedAtMs);
  assert(cluster.runUntil(() => triedAtMs.size > tries, 100_000));
  assert(cluster.nowMs - lastMs >= 60_000, `it was tried after ${cluster.nowMs - lastMs} ms`);
});
