// Clusters of the same name.
import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

function choose(cluster: VirtualCluster, name: string, value: string): void {
  const answers = cluster.propose(name, value);
  assert(cluster.runUntil(() => answers.length > 0));
  assertEquals(Object(answers[0]).outcome, "chosen");
}

/** Returns a new cluster, and the state file of node C of an earlier one that got further. */
function recreated(): { cluster: VirtualCluster; oldDisk: string } {
  const old = new VirtualCluster();
  for (let count = 0; count < 20; count++) choose(old, "C", "old");
  old.run(100);
  const cluster = new VirtualCluster({ founded: false, recalls: true, nodeClass: FollowingNode });
  for (const name of "ABC") cluster.start(name);
  cluster.run(5000);
  choose(cluster, "A", "new");
  cluster.run(100);
  return { cluster, oldDisk: old.exportState("C") };
}

Deno.test("each bootstrap chooses its own cluster ID, which survives restarts (M13)", () => {
  const ids = [FollowingNode, MasterNode].map((nodeClass, seed) => {
    const cluster = new VirtualCluster({ founded: false, nodeClass, seed });
    for (const name of "ABC") cluster.start(name);
    cluster.run(5000);
    const { clusterId } = cluster.node("A").state;
    for (const name of "ABC") cluster.crash(name);
    for (const name of "ABC") cluster.start(name);
    cluster.run(5000);
    assertEquals(cluster.nodes.map(({ state }) => state.clusterId), [clusterId, clusterId, clusterId]);
    return clusterId;
  });
  assert(ids[0] && ids[1] && ids[0] !== ids[1]);
});

Deno.test("a node of an earlier cluster changes nothing, and both sides report it (M13)", () => {
  const { cluster, oldDisk } = recreated();
  const { instanceNumber, paxos: { acceptor }, state: { clusterId } } = cluster.node("A");
  const before = acceptor.save();
  cluster.startBeside("C", oldDisk, { recalls: false });
  cluster.propose("C", "from the old cluster");
  const proposalId = { number: 99, node: "C" };
  cluster.send("C", "A", { type: "accept", instanceNumber, proposalId, value: {}, clusterId: "first" });
  cluster.run(10_000);
  assertEquals([cluster.node("A").instanceNumber, acceptor.save()], [instanceNumber, before]);
  assertEquals(cluster.node("C").state.store.read(""), "old");
  const told = (name: string) => cluster.node(name).membership.voter.troubles.map(({ text }) => text).join();
  assertStringIncludes(told("A"), `node C at C has the cluster ID first, and node A has ${clusterId}`);
  assertStringIncludes(told("C"), `has the cluster ID ${clusterId}, and node C has first`);
});

Deno.test("an empty node that first meets a node of an earlier cluster finds the live one (M13)", () => {
  const { cluster, oldDisk } = recreated();
  cluster.startBeside("C", oldDisk);
  cluster.wipe("B");
  cluster.isLost = (_from, to, { clusterId }) => to === "B" && clusterId !== "first";
  cluster.start("B");
  cluster.run(5000);
  const node = cluster.node("B");
  assertEquals(node.state.clusterId, "first");
  assertStringIncludes(
    node.membership.voter.troubles.map(({ text }) => text).join(),
    "cluster with ID first, but no majority",
  );
  cluster.heal();
  assert(cluster.runUntil(() => node.membership.voter.hasVote, 5000));
  assertEquals([node.state.clusterId, node.state.store.read("")], [
    cluster.node("A").state.clusterId,
    "new",
  ]);
});

/** Returns a cluster whose new node D follows a leftover C of an earlier one, until `findLiveCluster`. */
function misled(oldDisk: string, nodes = "ABC") {
  const cluster = new VirtualCluster({ founded: false, recalls: true, nodeClass: FollowingNode, nodes: [...nodes] });
  for (const name of nodes) cluster.start(name);
  cluster.run(15_000);
  choose(cluster, "A", "new");
  cluster.wipe("C");
  cluster.disks.set("C", oldDisk);
  cluster.start("C");
  for (const name of nodes.replace("C", "")) cluster.cut(name, "D");
  cluster.start("D", { join: true });
  cluster.run(5000);
  assertEquals(cluster.node("D").state.store.read(""), "old");
  return cluster;
}

/** Asserts that the requests wait at D, and end with an unknown outcome once it has turned. */
function findLiveCluster(cluster: VirtualCluster, ...requests: (readonly object[])[]): void {
  cluster.run(100);
  assertEquals(requests.flat(), []);
  cluster.heal();
  assert(cluster.runUntil(() => cluster.node("D").membership.voter.hasVote, 15_000));
  cluster.run(5000);
  assertEquals(requests.flat().map((answer) => Object(answer).outcome), requests.map(() => "unknown"));
}

Deno.test("updates queued for a defunct cluster are not applied in the live one (M13)", () => {
  const cluster = misled(recreated().oldDisk);
  const steps = [{ op: "set", key: "x", value: "1" }] as const;
  findLiveCluster(
    cluster,
    cluster.propose("D", null, { steps, session: [1, "transaction", 1] }, 60_000),
    cluster.propose("D", "1", { key: "y", session: [1, "write", 1] }, 60_000),
  );
  assertEquals(["", "x", "y"].map((key) => cluster.node("A").state.store.read(key)), ["new", null, null]);
});

Deno.test("a removal and an instance skip queued for a defunct cluster do not reach the live one (M13)", () => {
  const cluster = misled(recreated().oldDisk, "ABCEF");
  const { memory } = cluster.node("D").state.members.find("B")!;
  const timeoutMs = 60_000;
  findLiveCluster(
    cluster,
    cluster.request("D", { operation: "remove", requestId: "1", member: "B", memory, force: true, timeoutMs }),
    cluster.request("D", { operation: "advance", requestId: "2", instanceNumber: 1_000_000, timeoutMs }),
  );
  const { state, instanceNumber } = cluster.node("A");
  assertEquals([state.members.names.includes("B"), instanceNumber < 1000], [true, true]);
});

Deno.test("a member that missed the bootstrap catches up (M13)", () => {
  const cluster = new VirtualCluster({ founded: false });
  cluster.isLost = (_from, to, { clusterId }) => to === "C" && clusterId !== undefined;
  for (const name of "ABC") cluster.start(name, { waitForAll: name !== "C" });
  choose(cluster, "A", "x");
  assertEquals(cluster.node("C").state.clusterId, undefined);
  cluster.heal();
  assert(cluster.runUntil(() => cluster.node("C").state.clusterId === cluster.node("A").state.clusterId, 3000));
  cluster.crash("B");
  choose(cluster, "C", "y");
});

Deno.test("a request for another cluster is refused, and a client is told the ID", () => {
  const cluster = new VirtualCluster();
  const ask = (requestId: string, more = {}) => cluster.request("A", { operation: "open", requestId, ...more })[0]!;
  assertEquals(ask("+2").clusterId, "first");
  assertEquals(ask("+3", { clusterId: "first" }).result, "opened");
  assertEquals(Object(ask("+4", { clusterId: "other" })).cause, "other_cluster");
});

Deno.test("initial members that meet a node of an earlier cluster stay members of the new one (M13)", () => {
  const { oldDisk } = recreated();
  const cluster = new VirtualCluster({ founded: false });
  // Only A applies the first entry.
  cluster.isLost = (_from, to, { clusterId }) => to !== "A" && clusterId !== undefined;
  for (const name of "ABC") cluster.start(name, { waitForAll: name === "A" });
  assert(cluster.runUntil(() => cluster.node("A").state.clusterId !== undefined, 1000));
  const { snapshot, instanceNumber } = JSON.parse(oldDisk);
  const message = {
    type: "snapshot",
    snapshot,
    instanceNumber,
    lease: "none",
    answers: null,
    clusterId: "first",
  } as const;
  const { isLost } = cluster;
  cluster.heal();
  for (const name of "BC") cluster.send("D", name, message);
  cluster.isLost = isLost;
  cluster.run(10_000);
  assertEquals(cluster.node("B").state.clusterId, "first");
  cluster.heal();
  assert(cluster.runUntil(() => cluster.nodes.every(({ membership: { voter } }) => voter.isMember), 10_000));
  choose(cluster, "B", "x");
});

Deno.test("a node that never voted leaves a defunct cluster for the live one, also after a restart (M13)", () => {
  const cluster = misled(recreated().oldDisk);
  cluster.crash("D");
  cluster.heal();
  cluster.start("D", { join: true });
  assert(cluster.runUntil(() => cluster.node("D").membership.voter.hasVote, 15_000));
  assertEquals(cluster.node("D").state.save(), cluster.node("A").state.save());
});

Deno.test("a node that waits for its cluster does not follow a minority of another (M13)", () => {
  const { cluster, oldDisk } = recreated();
  cluster.wipe("C");
  cluster.disks.set("C", oldDisk);
  cluster.crash("B");
  cluster.start("D", { join: true });
  cluster.run(1000);
  cluster.start("C");
  assert(!cluster.runUntil(() => cluster.node("D").state.store.read("") !== "new", 15_000));
  assert(cluster.node("D").membership.identity.isSearching);
});
