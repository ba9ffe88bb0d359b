// Master election, lease renewal and expiry.
import { MasterNode } from "../../../../src/mod.ts";
import { assert, assertEquals } from "../../../assert.ts";
import { sampledTest, scaledTest } from "../../../permissions.ts";
import { accept, prepare } from "../../../paxos/instance/ids.ts";
import { answers, begin, entry } from "../../../support/alone.ts";
import { elect, grants, runWatched, WINDOW_MS, withMaster } from "../../../support/masters.ts";
import { formatResult } from "../../../support/story.ts";
import { VirtualCluster } from "../../../support/virtual_cluster.ts";

Deno.test("nodes elect one master at once, and it renews its lease for as long as it lives (L5)", () => {
  const { cluster, master } = withMaster();
  assert(cluster.nowMs < 200);
  runWatched(cluster, 10 * WINDOW_MS);
  assertEquals(cluster.masters, [master]);
  assertEquals(new Set(grants(cluster)), new Set([master]));
});

scaledTest("candidates do not duel: an election takes few prepares, whatever the seed (L5)", (scale) => {
  for (let seed = 1; seed <= scale(10, 60); seed++) {
    const cluster = new VirtualCluster({ nodeClass: MasterNode, nodes: ["A", "B", "C", "D", "E"], latencyMs: 5, seed });
    const prepares = new Set<string>();
    cluster.isLost = (_from, _to, message) => {
      if (message.type === "prepare") prepares.add(JSON.stringify(message.proposalId));
      return false;
    };
    elect(cluster);
    assert(prepares.size <= 5, `${prepares.size} with seed ${seed}`);
  }
});

Deno.test("no single lost datagram costs the master its lease, whichever it is (L5)", () => {
  for (let lost = 1; lost <= 12; lost++) {
    const { cluster, master } = withMaster();
    let count = 0;
    cluster.isLost = (_from, _to, message) => "proposalId" in message && ++count === lost;
    runWatched(cluster, 3 * WINDOW_MS);
    assertEquals(cluster.masters, [master], `datagram ${lost}`);
    assertEquals(new Set(grants(cluster)), new Set([master]), `datagram ${lost}`);
  }
});

Deno.test("while a lease is known, nodes vote for its holder alone (L2)", () => {
  const node = begin(MasterNode);
  node.learn({ lease: { node: "B", memory: "b0" } });
  node.takeEffects();
  for (const message of [prepare("9.C"), accept("9.C", entry("x"))]) {
    assertEquals(answers(node, "C", message), [`ignores ${message.type}: this node may not vote for its sender now`]);
  }
  assertEquals(answers(node, "B", prepare("9.B")), ["B: promise 9.B @2, accepted nothing"]);
});

Deno.test("a partitioned master steps down before another is elected (L4)", () => {
  const { cluster, master } = withMaster();
  cluster.isolate(master);
  runWatched(cluster, 1.5 * WINDOW_MS);
  const [second] = cluster.masters;
  assert(second !== undefined && second !== master);
  cluster.heal();
  runWatched(cluster, 2 * WINDOW_MS);
  assertEquals(cluster.masters, [second]);
  assertEquals(cluster.node(master).otherMaster, second);
});

Deno.test("a lease expires during a host suspend although the monotonic clock stops (L4)", () => {
  const node = begin(MasterNode);
  node.lease.originate(1, 0);
  node.learn({ lease: { node: "A", memory: "a0" } });
  assert(node.isMaster);
  Object.assign(node.env, { nowAtLatest: () => WINDOW_MS });
  assert(!node.isMaster);
});

Deno.test("each of a hundred wall-clock steps costs at most the current lease (L4)", () => {
  const node = begin(MasterNode);
  let aheadMs = 0;
  Object.assign(node.env, { nowAtLatest: () => aheadMs });
  const lease = { node: "A", memory: "a0" };
  for (let instance = node.instanceNumber, count = 0; count < 100; instance++, count++) {
    node.lease.originate(instance, 0);
    node.learn({ lease });
    assert(node.isMaster, `after ${count} jumps`);
    aheadMs += count % 10 === 9 ? -9 * WINDOW_MS : WINDOW_MS;
    assertEquals(node.isMaster, count % 10 === 9);
  }
});

Deno.test("time spent suspended counts against a lease proposed before the suspend (L4)", () => {
  const node = begin(MasterNode);
  let aheadMs = 0;
  Object.assign(node.env, { nowAtLatest: () => aheadMs });
  node.lease.originate(1, 0);
  aheadMs = WINDOW_MS;
  assert(!node.isMaster);
  node.learn({ lease: { node: "A", memory: "a0" } });
  assert(!node.isMaster);
});

Deno.test("a master behind a one-way partition loses its lease to a connected node", () => {
  for (const isDeaf of [true, false]) {
    const { cluster, master } = withMaster();
    cluster.isLost = (from, to) => (isDeaf ? to : from) === master;
    runWatched(cluster, 4 * WINDOW_MS);
    const [second] = cluster.masters;
    assert(second !== undefined && second !== master, `deaf: ${isDeaf}`);
    const told = cluster.propose(second, "x");
    cluster.run(200);
    assertEquals(told.length, 1);
  }
});

Deno.test("a master whose disk hangs loses the lease within a window, and answers no read meanwhile", () => {
  const { cluster, master } = withMaster();
  cluster.saveFate = (name) => name === master ? "hangs" : "done";
  cluster.propose(master, "x");
  cluster.run(20);
  const read = cluster.get(master);
  runWatched(cluster, 1.5 * WINDOW_MS);
  assertEquals(read, []);
  assertEquals(cluster.masters.length, 1);
  assertEquals(cluster.masters.includes(master), false);
});

Deno.test("a node that was restarted votes for nobody for a window, unless a peer tells it who is master (L3)", () => {
  for (const isTold of [true, false]) {
    const { cluster, master, others: [other] } = withMaster();
    cluster.propose(master, "x");
    cluster.run(20);
    // The node saves before it sends, so it restarts at the same instance as its peers.
    cluster.get(other!);
    cluster.crash(other!);
    cluster.isLost = (_from, to, { type }) => to === other && (!isTold || type === "accept");
    cluster.start(other!);
    cluster.run(10);
    assertEquals(cluster.node(other!).mayVoteFor(master), isTold);
    assertEquals(cluster.node(other!).mayVoteFor(other!), false);
    cluster.run(WINDOW_MS - 20);
    assertEquals(cluster.node(other!).mayVoteFor(other!), false);
  }
});

Deno.test("after a full cluster restart, a master is elected only after one lease window (L3)", () => {
  const { cluster, master } = withMaster();
  cluster.propose(master, "x");
  cluster.run(100);
  for (const name of cluster.founders.keys()) cluster.crash(name);
  for (const name of cluster.founders.keys()) cluster.start(name);
  cluster.run(WINDOW_MS - 1);
  assertEquals(cluster.masters, []);
  elect(cluster, 200);
  assertEquals(cluster.node("A").state.store.read(""), "x");
});

Deno.test("a node that adopts its own lease from before a restart needs a new lease to become master (L8)", () => {
  const cluster = new VirtualCluster({ nodeClass: MasterNode });
  let first = "";
  cluster.isLost = (from, _to, { type }) => {
    if (type === "accept") first = from;
    return type === "accepted";
  };
  cluster.runUntil(() => first !== "", 1000);
  cluster.run(2);
  cluster.crash(first);
  cluster.heal();
  cluster.start(first);
  assert(cluster.runUntil(() => grants(cluster).length > 0, 10_000));
  assertEquals(grants(cluster), [first]);
  assertEquals(cluster.masters, []);
  elect(cluster);
  assertEquals(grants(cluster), [first, first]);
  assertEquals(cluster.masters, [first]);
});

Deno.test("a master that loses its disk is replaced when its window ends, and comes back as a member (M5)", () => {
  const { cluster, master, others: [other] } = withMaster();
  const lostMs = cluster.nowMs;
  cluster.wipe(master);
  cluster.start(master);
  const told = cluster.propose(other!, "x");
  assertEquals(told.map(formatResult), ["redirected"]);
  runWatched(cluster, WINDOW_MS / 2);
  assertEquals(cluster.masters, []);
  assertEquals(cluster.node(master).membership.voter.hasVote, false);
  elect(cluster);
  assert(cluster.nowMs - lostMs < 1.5 * WINDOW_MS);
  assert(cluster.runUntil(() => cluster.node(master).membership.voter.hasVote, WINDOW_MS));
});

Deno.test("a lease from before a restart makes nobody master, even if the node has just proposed an equal one (L8)", () => {
  const mastersAfter = (decider: "A" | "B") => {
    const node = begin(MasterNode);
    node.drive();
    const own = node.paxos.proposer.proposalId!;
    node.step({ kind: "timer", name: "none" });
    // The node was paused, so this promise is stale. B has since completed A's proposal from before the restart.
    answers(node, "C", { type: "promise", proposalId: own, acceptedId: null, acceptedValue: null });
    const old = accept("9.B", { lease: { node: "A", memory: "a0" } });
    if (decider === "B") answers(node, "B", old);
    answers(node, "B", { type: "sync", instanceNumber: 2, decidedId: decider === "B" ? old.proposalId : own });
    return [node.instanceNumber, node.isMaster];
  };
  assertEquals(mastersAfter("A"), [2, true]);
  assertEquals(mastersAfter("B"), [2, false]);
});

sampledTest(
  "a master that restarts with a decision that nobody else knows does not prolong the election (L3)",
  (scale) => {
    for (let seed = 1; seed <= scale(5, 30); seed++) {
      const { cluster, master } = withMaster({ seed });
      const told = cluster.propose(master, "x");
      assert(cluster.runUntil(() => told.length > 0));
      // The decision is saved with the next outgoing message.
      cluster.isolate(master);
      cluster.run(20);
      cluster.crash(master);
      cluster.run(200);
      cluster.start(master);
      cluster.heal();
      assert(cluster.runUntil(() => cluster.masters.length > 0, WINDOW_MS), `seed ${seed}`);
    }
  },
);
