// Nodes with different leaseWindowMs respect the duration that the lease states.
import { FollowingNode, MasterNode } from "../../../../src/mod.ts";
import type { NodeOptions } from "../../../../src/node/ports.ts";
import type { NodeClass } from "../../../../src/sim/world/host.ts";
import { assert, assertEquals } from "../../../assert.ts";
import { VirtualCluster } from "../../../support/virtual_cluster.ts";

/** A is master with leases of 10 s. The others are set to 500 ms. */
function clusterWith(Other: NodeClass): VirtualCluster {
  const nodeClass = class {
    constructor(options: NodeOptions) {
      const settings = { ...options.settings, leaseWindowMs: options.name === "A" ? 10_000 : 500 };
      return new (options.name === "A" ? MasterNode : Other)({ ...options, settings });
    }
  } as NodeClass;
  const cluster = new VirtualCluster({ nodeClass });
  cluster.isLost = (from, _to, { type }) => from !== "A" && type === "prepare";
  assert(cluster.runUntil(() => cluster.masters.includes("A"), 5000));
  cluster.heal();
  return cluster;
}

/** Isolates A, and checks that B commits only after A has stopped answering reads alone. */
function assertWaitsForA(cluster: VirtualCluster): void {
  cluster.isolate("A");
  while (cluster.node("A").isMaster) {
    cluster.propose("B", "new");
    cluster.run(100);
    assertEquals(cluster.node("B").state.store.read(""), null);
  }
  cluster.run(3000);
  cluster.propose("B", "new");
  assert(cluster.runUntil(() => cluster.node("B").state.store.read("") === "new", 1000));
}

Deno.test("followers with a shorter window wait out the master's lease (L12)", () => {
  const cluster = clusterWith(FollowingNode);
  cluster.run(100);
  assertWaitsForA(cluster);
});

Deno.test("followers wait out the master's lease after a restart (L12)", () => {
  const cluster = clusterWith(FollowingNode);
  cluster.propose("A", "saved", { key: "other" });
  cluster.run(100);
  cluster.isolate("A");
  for (const name of "BC") cluster.crash(name);
  for (const name of "BC") cluster.start(name);
  assertWaitsForA(cluster);
});

Deno.test("a snapshot from a peer that knows no lease holder still carries the lease duration (L12)", () => {
  const cluster = clusterWith(FollowingNode);
  cluster.propose("A", "saved", { key: "other" });
  cluster.run(100);
  cluster.isolate("A");
  cluster.wipe("B");
  cluster.crash("C");
  for (const name of "CB") cluster.start(name);
  assert(cluster.runUntil(() => cluster.node("B").instanceNumber > 1, 1000));
  assert(cluster.node("B").leaseStatus().leaseWaitMs > 9000);
});

Deno.test("a successor inherits the master's lease duration, and renews with its own (L12)", () => {
  const cluster = clusterWith(MasterNode);
  cluster.run(100);
  cluster.fire("A", "leave");
  assert(cluster.runUntil(() => cluster.masters.some((name) => name !== "A"), 100));
  const successor = cluster.node(cluster.masters[0]!);
  assert(successor.leaseStatus().leaseRemainingMs! > 9000);
  cluster.run(5000);
  assert(successor.isMaster && successor.leaseStatus().leaseRemainingMs! < 500);
});
