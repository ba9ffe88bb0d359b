// Golden traces, one line per event. A difference is a protocol change: review it, then accept it with
// `deno test -A -u`.
import { MasterNode } from "../../../src/mod.ts";
import { assert } from "../../assert.ts";
import { type ClusterOptions, VirtualCluster } from "../../support/virtual_cluster.ts";

/** A running cluster without periodic synchronization. */
function quiet(options: ClusterOptions = {}): VirtualCluster {
  const cluster = new VirtualCluster({ ...options, settings: { syncIntervalMs: 600_000, ...options.settings } });
  if (options.founded !== false) cluster.run(100);
  cluster.trace.length = 0;
  return cluster;
}

/** Node C has missed an instance, and hears everything from now on. */
function behind(): VirtualCluster {
  const cluster = quiet();
  cluster.isolate("C");
  cluster.propose("A", "x");
  cluster.run(100);
  cluster.heal();
  cluster.trace.length = 0;
  return cluster;
}

Deno.test("golden: one value is chosen", async (t) => {
  const cluster = quiet();
  cluster.propose("A", "x");
  cluster.run(20);
  await t.assertSnapshot(cluster.trace.join("\n"));
});

Deno.test("golden: two nodes propose at once, one is refused, and both values are chosen", async (t) => {
  const cluster = quiet({ nodes: ["A", "B"], latencyMs: 2, seed: 3 });
  const told = [cluster.propose("A", "a"), cluster.propose("B", "b")];
  assert(cluster.runUntil(() => told.every((answers) => answers.length > 0), 1000));
  await t.assertSnapshot(cluster.trace.join("\n"));
});

Deno.test("golden: the proposer crashes after its accept has reached one node, which takes over", async (t) => {
  const cluster = quiet();
  cluster.abandonX(3);
  cluster.run(4000);
  await t.assertSnapshot(cluster.trace.join("\n"));
});

Deno.test("golden: a node that is behind sees a newer instance, asks and is brought up to date", async (t) => {
  const cluster = behind();
  cluster.propose("B", "y");
  cluster.run(20);
  await t.assertSnapshot(cluster.trace.join("\n"));
});

Deno.test("golden: a lagging node receives a read", async (t) => {
  const cluster = behind();
  cluster.get("C");
  cluster.run(20);
  await t.assertSnapshot(cluster.trace.join("\n"));
});

Deno.test("golden: two nodes bootstrap a cluster", async (t) => {
  const cluster = quiet({ nodes: ["A", "B"], founded: false });
  cluster.start("A");
  cluster.run(50);
  cluster.start("B");
  cluster.run(200);
  await t.assertSnapshot(cluster.trace.join("\n"));
});

Deno.test("golden: a node that has lost its disk is admitted again", async (t) => {
  const cluster = quiet();
  cluster.wipe("C");
  cluster.start("C");
  assert(cluster.runUntil(() => cluster.node("C").membership.voter.hasVote, 1000));
  await t.assertSnapshot(cluster.trace.join("\n"));
});

Deno.test("golden: a node is elected, sets a value in one round trip, and renews its lease", async (t) => {
  const cluster = new VirtualCluster({
    nodeClass: MasterNode,
    settings: { leaseWindowMs: 300, syncIntervalMs: 600_000 },
  });
  cluster.run(5);
  cluster.trace.length = 0;
  assert(cluster.runUntil(() => cluster.masters.length > 0, 1000));
  cluster.run(10);
  cluster.propose(cluster.masters[0]!, "x");
  cluster.run(100);
  await t.assertSnapshot(cluster.trace.join("\n"));
});
