// How a node becomes a voter: admission, and recovery from disk loss.
import type { JoinMessage } from "../../../src/protocol/messages.ts";
import { PlainNode } from "../../../src/mod.ts";
import { UNFILLED_SEAT } from "../../../src/store/members.ts";
import { bootstrappedStates } from "../../../src/sim/world/bootstrap.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { prepare } from "../../paxos/instance/ids.ts";
import { answers, begin, CLUSTER_ID } from "../../support/alone.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { fileOf } from "../../support/virtual_disks.ts";

/** Proposes at the node, and waits until the value is chosen. */
function choose(cluster: VirtualCluster, name: string, value: string): void {
  const told = cluster.propose(name, value);
  assert(cluster.runUntil(() => told.length > 0, 10_000), `${name} gives no answer`);
  assertEquals(told[0]?.result === "proposed" && told[0].outcome, "chosen");
}

function isVoter(cluster: VirtualCluster, name: string): boolean {
  return cluster.isUp(name) && cluster.node(name).membership.voter.hasVote;
}

Deno.test("a node with an unlisted storage ID makes no promises and reports that it has no vote (M3)", () => {
  const node = begin(PlainNode);
  node.membership.restore({ ...node.save(), memory: "another" });
  assertEquals(answers(node, "B", prepare("1.B")), ["ignores prepare: this node may not vote for its sender now"]);
  node.step({ kind: "message", from: "B", message: { type: "position_request", poll: 7, clusterId: CLUSTER_ID } });
  const [effect] = node.takeEffects();
  assert(effect?.kind === "send" && effect.message.type === "position");
  assertEquals(effect.message.voter, null);
});

/** A and B have started a cluster of release 0.9, in which C has never run. */
function withUnfilledSeat(): VirtualCluster {
  const cluster = new VirtualCluster({ founded: false });
  for (const [name, state] of bootstrappedStates(["A", "B", "C"])) {
    if (name === "C") continue;
    const members = state.snapshot.members.members.map((one) => one.name === "C" ? { ...one, memory: null } : one);
    const snapshot = { ...state.snapshot, members: { members, removed: [] } };
    cluster.disks.set(name, fileOf(name, { ...state, snapshot }));
    cluster.start(name);
  }
  return cluster;
}

Deno.test("a 0.9 member that never ran cannot vote until a majority has admitted it (M3)", () => {
  const cluster = withUnfilledSeat();
  choose(cluster, "A", "x");
  cluster.crash("B");
  cluster.start("C");
  const told = [cluster.propose("A", "y", {}, 60_000), cluster.get("C", { timeoutMs: 60_000 })];
  cluster.run(20_000);
  assertEquals(told, [[], []]);
  const { state, membership: { voter } } = cluster.node("C");
  assertEquals([voter.status, state.members.seatOf("C"), state.store.read("")], ["joining", UNFILLED_SEAT, "x"]);
  cluster.start("B");
  assert(cluster.runUntil(() => isVoter(cluster, "C"), 10_000));
  cluster.crash("B");
  choose(cluster, "C", "z");
});

Deno.test("a node that restarts with an empty disk is readmitted and votes (M5)", () => {
  const cluster = new VirtualCluster();
  choose(cluster, "A", "x");
  cluster.wipe("A");
  cluster.start("A");
  assert(cluster.runUntil(() => isVoter(cluster, "A"), 1000));
  cluster.crash("B");
  choose(cluster, "A", "y");
});

Deno.test("the cluster survives losing every disk in turn if each node catches up first (M5)", () => {
  const cluster = new VirtualCluster();
  choose(cluster, "A", "x");
  for (const name of ["A", "B", "C", "A"]) {
    cluster.wipe(name);
    cluster.start(name);
    assert(cluster.runUntil(() => isVoter(cluster, name), 2000), name);
  }
  const read = cluster.get("B");
  cluster.run(100);
  assertEquals(read[0]?.result === "value" && read[0].value, "x");
});

Deno.test("a delayed join from a lost storage ID does not evict its successor (M5)", () => {
  const cluster = new VirtualCluster();
  const joins: JoinMessage[] = [];
  cluster.isLost = (_from, _to, message) => message.type === "join" && joins.push(message) > 0;
  cluster.wipe("A");
  cluster.start("A");
  cluster.run(200);
  cluster.wipe("A");
  cluster.heal();
  cluster.start("A");
  assert(cluster.runUntil(() => isVoter(cluster, "A"), 1000));
  const memory = cluster.node("A").membership.voter.storageId;
  for (const join of joins) cluster.send("A", "B", join);
  choose(cluster, "B", "x");
  assertEquals(cluster.node("B").state.members.seatOf("A"), memory);
});

Deno.test("a replaced storage ID does not vote, never requests readmission, and retires (M3, M5)", () => {
  const cluster = new VirtualCluster();
  const old = cluster.disks.get("A")!;
  cluster.wipe("A");
  cluster.start("A");
  assert(cluster.runUntil(() => isVoter(cluster, "A"), 1000));
  const memory = cluster.node("A").membership.voter.storageId;
  cluster.crash("A");
  cluster.crash("B");
  cluster.disks.set("A", old);
  cluster.start("A");
  const told = [cluster.get("C"), cluster.propose("C", "x")];
  cluster.run(1000);
  assertEquals(told, [[], []], "C and the old storage ID are no majority");
  cluster.start("B");
  assert(cluster.runUntil(() => !cluster.isUp("A"), 5000));
  assertStringIncludes(cluster.retired.get("A")!, "the state file of node A is an older copy");
  cluster.start("A", { address: "elsewhere" });
  assert(cluster.runUntil(() => !cluster.isUp("A"), 5000));
  assertStringIncludes(cluster.retired.get("A")!, "node A runs at A since instance");
  assertEquals(cluster.node("B").state.members.seatOf("A"), memory);
});

Deno.test("a node updates the member list when its address changes (M2)", () => {
  const cluster = new VirtualCluster();
  cluster.crash("C");
  cluster.start("C", { address: "elsewhere" });
  assert(cluster.runUntil(() => cluster.node("A").state.members.find("C")?.address === "elsewhere", 5000));
});

Deno.test("nodes awaiting admission do not exchange join messages in an endless loop", () => {
  const cluster = new VirtualCluster({ founded: false });
  for (const name of ["A", "B", "C"]) cluster.start(name, { join: true });
  let joins = 0;
  cluster.isLost = (_from, _to, { type }) => {
    if (type === "join") joins++;
    return false;
  };
  cluster.run(10_000);
  assert(joins < 100, `${joins} in ten seconds`);
});

Deno.test("the voter status follows a node through bootstrap, restart, disk loss and removal", () => {
  const cluster = new VirtualCluster({ founded: false, recalls: true });
  const startC = (): string[] => {
    cluster.start("C");
    const { membership: { voter } } = cluster.node("C");
    const seen = new Set<string>();
    assert(cluster.runUntil(() => seen.add(voter.status).has("voting")));
    cluster.run(3000);
    return [...seen];
  };
  cluster.start("A");
  cluster.start("B");
  assertEquals(startC(), ["bootstrapping", "voting"]);
  cluster.crash("C");
  assertEquals(startC(), ["recovering", "voting"]);
  cluster.wipe("C");
  assertEquals(startC(), ["bootstrapping", "joining", "voting"]);
  const { membership: { voter } } = cluster.node("C");
  cluster.request("A", { operation: "remove", requestId: "r", member: "C", memory: voter.storageId, timeoutMs: 5000 });
  assert(cluster.runUntil(() => cluster.retired.has("C")));
  assertEquals([voter.status, voter.hasVote], ["retired", false]);
});

Deno.test("an empty node is admitted through a member that its configuration does not list (M5)", () => {
  const cluster = new VirtualCluster();
  cluster.start("D", { join: true });
  assert(cluster.runUntil(() => cluster.node("D").hasVote));
  cluster.wipe("B");
  for (const other of "AC") cluster.cut("B", other);
  cluster.start("B");
  assert(cluster.runUntil(() => cluster.node("B").membership.voter.isMember, 20_000));
});
