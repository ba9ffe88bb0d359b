// A leader waits for the next updates of its clients, if that pays.
import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { ClosedLoop } from "../../support/closed_loop.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

function local(nodeClass: typeof FollowingNode | typeof MasterNode = FollowingNode): VirtualCluster {
  const cluster = new VirtualCluster({ nodeClass, latencyMs: 0.1 });
  cluster.saveMs = 2;
  cluster.run(5000);
  return cluster;
}

/**
 * Runs for a while, and returns the number of entries, their mean number of updates, and how often something was traced
 * per entry.
 */
function observe(cluster: VirtualCluster, ms: number) {
  const { size } = cluster.chain;
  cluster.trace.length = 0;
  cluster.run(ms);
  const entries = [...cluster.chain.values()].slice(size);
  return {
    updates: entries.reduce((sum, { operations = [] }) => sum + operations.length, 0) / entries.length,
    perEntry: (pattern: RegExp) => cluster.trace.filter((line) => pattern.test(line)).length / entries.length,
  };
}

longTest("clients on all nodes share each entry, which every node saves once", () => {
  const cluster = local();
  new ClosedLoop(cluster, ["A", "B", "C"], 64);
  cluster.run(100);
  const { updates, perEntry } = observe(cluster, 100);
  assert(updates >= 56, `${updates} updates per entry`);
  assert(perEntry(/ saves /) < 3.1, `${perEntry(/ saves /)} saves per entry`);
  assertEquals(perEntry(/prepare|wakes up to group commit/), 0);
});

for (const nodeClass of [FollowingNode, MasterNode]) {
  longTest(`clients of the leader share each entry although they answer one by one (${nodeClass.name})`, () => {
    const cluster = local(nodeClass);
    const leader = cluster.nodes.find(({ isMaster }) => isMaster)?.name ?? "A";
    new ClosedLoop(cluster, [leader], 64).pauseMs = () => cluster.random();
    cluster.run(100);
    const { updates } = observe(cluster, 100);
    assert(updates >= 56, `${updates} updates per entry`);
  });
}

longTest("a master keeps a short lease while it waits for clients", () => {
  const settings = { leaseWindowMs: 100, backoffMinMs: 90 };
  const cluster = new VirtualCluster({ nodeClass: MasterNode, latencyMs: 0.1, settings });
  cluster.saveMs = 2;
  cluster.run(5000);
  const master = cluster.nodes.find(({ isMaster }) => isMaster)!;
  new ClosedLoop(cluster, [master.name], 64).pauseMs = () => 200 * cluster.random() ** 8;
  assert(!cluster.runUntil(() => !master.isMaster, 3000));
});

longTest("a leader seldom waits for clients that pause between writes, and does again once they stop pausing", () => {
  const cluster = local();
  const clients = new ClosedLoop(cluster, ["A", "B", "C"], 64);
  clients.pauseMs = () => 20 * cluster.random();
  cluster.run(500);
  // Without any wait, an instance takes 2.2 ms.
  const { instanceNumber } = cluster.node("A");
  cluster.run(440);
  assert(cluster.node("A").instanceNumber - instanceNumber > 190);
  clients.pauseMs = () => 0.1;
  cluster.run(350);
  assert(observe(cluster, 50).updates >= 56);
});

Deno.test("a leader stops waiting for clients that have left before a follower takes over", () => {
  const cluster = local();
  new ClosedLoop(cluster, ["A", "B", "C"], 24);
  cluster.run(100);
  cluster.answered = () => {};
  cluster.trace.length = 0;
  cluster.runUntil(() => cluster.nodes.every(({ replication: { proposals } }) => proposals.size === 0));
  const answers = cluster.propose(cluster.nodes.find(({ promisedEarlier }) => !promisedEarlier)!.name, "last");
  assert(cluster.runUntil(() => answers.length > 0, 15));
  const events = cluster.trace.flatMap((line) => /prepare|wakes up to group commit/.exec(line) ?? []);
  assertEquals([...new Set(events)], ["wakes up to group commit"]);
});

Deno.test("with only a few clients, the leader never delays a write to fill an entry", () => {
  const cluster = local();
  new ClosedLoop(cluster, ["A", "B", "C"], 6);
  cluster.run(100);
  const { instanceNumber } = cluster.node("A");
  cluster.run(110);
  assert(cluster.node("A").instanceNumber - instanceNumber >= 49);
});

Deno.test("a leader whose disk has stalled during a commit does not hold later writes back for twice as long", () => {
  const cluster = local();
  new ClosedLoop(cluster, ["A", "B", "C"], 24);
  cluster.run(100);
  const leader = cluster.nodes.find(({ promisedEarlier }) => promisedEarlier)!;
  assert(cluster.runUntil(() => leader.paxos.proposer.accept === null, 100));
  cluster.saveFate = (name) => (cluster.saveMs = name === leader.name ? 5000 : 2, "done");
  assert(cluster.runUntil(() => leader.paxos.proposer.accept !== null, 100));
  cluster.saveFate = () => (cluster.saveMs = 2, "done");
  // The votes arrive. The leader misses what follows, and learns it from a snapshot.
  cluster.run(3);
  cluster.isolate(leader.name);
  cluster.answered = () => {};
  cluster.run(100);
  cluster.propose(leader.peers[0]!, "meanwhile");
  cluster.run(4800);
  cluster.heal();
  cluster.run(2000);
  const answers = cluster.propose(leader.name, "next");
  assert(cluster.runUntil(() => answers.length > 0, 100));
});

/** Returns the mean time of a write in round trips, if each of 12 clients pauses for up to `maxPauseMs`. */
function roundTripsPerWrite(roundTripMs: number, maxPauseMs: number): number {
  const settings = { keepsLeader: true, followersCountVotes: true };
  const cluster = new VirtualCluster({ nodeClass: FollowingNode, latencyMs: roundTripMs / 2, settings });
  cluster.saveMs = 1;
  cluster.run(5000);
  const clients = new ClosedLoop(cluster, ["A", "B", "C"], 12);
  clients.pauseMs = () => maxPauseMs * cluster.random();
  cluster.run(40 * roundTripMs);
  return (12_000 / clients.rate(40 * roundTripMs) - maxPauseMs / 2) / roundTripMs;
}

Deno.test("between distant nodes, clients without pauses need little more than one round trip", () => {
  for (const roundTripMs of [6, 24, 80]) {
    const roundTrips = roundTripsPerWrite(roundTripMs, 2);
    assert(roundTrips < 1.4, `${roundTrips} round trips of ${roundTripMs} ms`);
  }
});

Deno.test("between distant nodes, a leader does not wait for clients that pause", () => {
  const roundTrips = roundTripsPerWrite(16, 32);
  assert(roundTrips < 1.8, `${roundTrips} round trips`);
});

Deno.test("with slow disks, a leader waits for the clients of four distant followers", () => {
  const nodes = [..."ABCDE"];
  const cluster = new VirtualCluster({
    nodes,
    nodeClass: FollowingNode,
    latencyMs: 3,
    settings: { keepsLeader: true },
  });
  cluster.saveMs = 10;
  cluster.run(5000);
  const clients = new ClosedLoop(cluster, nodes, 12);
  clients.pauseMs = () => 6 * cluster.random();
  cluster.run(500);
  const cycleMs = 12_000 / clients.rate(500);
  assert(cycleMs < 28, `${cycleMs} ms`);
});
