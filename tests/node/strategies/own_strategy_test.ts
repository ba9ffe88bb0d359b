import { assert, assertEquals } from "../../assert.ts";
import { formatResult } from "../../support/story.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import NaiveNode from "./own_strategy.ts";

Deno.test("nodes with a custom resolution strategy bootstrap and decide despite message loss and a crash", () => {
  const cluster = new VirtualCluster({ nodeClass: NaiveNode, founded: false });
  cluster.isLost = () => cluster.random() < 0.1;
  for (const name of ["A", "B", "C"]) cluster.start(name);
  const told = ["A", "B", "C"].map((name) => cluster.propose(name, name, {}, 60_000));
  assert(cluster.runUntil(() => told.every((answers) => answers.length > 0)));
  cluster.crash("A");
  told.push(cluster.propose("B", "last", {}, 60_000));
  assert(cluster.runUntil(() => told.every((answers) => answers.length > 0)));
  assertEquals(new Set(told.flat().map((answer) => formatResult(answer).split(" ")[0])), new Set(["chosen"]));
  const read = cluster.get("C", { timeoutMs: 60_000 });
  assert(cluster.runUntil(() => read.length > 0));
  assertEquals(read.map(formatResult), ["value last"]);
});
