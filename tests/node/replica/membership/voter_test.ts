// How a node becomes a voter: bootstrap, admission and recovery from disk loss.
import type { JoinMessage } from "../../../../src/node/protocol/messages.ts";
import { PlainNode } from "../../../../src/mod.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../assert.ts";
import { prepare } from "../../../paxos/instance/ids.ts";
import { answers, begin, CLUSTER_ID, optionsFor } from "../../../support/alone.ts";
import { VirtualCluster } from "../../../support/virtual_cluster.ts";

/** Proposes at the node, and waits until the value is chosen. */
function choose(cluster: VirtualCluster, name: string, value: string): void {
  const told = cluster.propose(name, value);
  assert(cluster.runUntil(() => told.length > 0, 10_000), `${name} gives no answer`);
  assertEquals(told[0]?.result === "proposed" && told[0].outcome, "chosen");
}

function isVoter(cluster: VirtualCluster, name: string): boolean {
  return cluster.isUp(name) && cluster.node(name).voter.hasVote;
}

Deno.test("two of three initial members bootstrap in any start order, and the third joins later (M4)", () => {
  for (const order of ["ABC", "ACB", "BAC", "BCA", "CAB", "CBA"]) {
    const [first, second, third] = [...order] as [string, string, string];
    for (const dead of [null, first, second]) {
      const cluster = new VirtualCluster({ founded: false });
      cluster.start(first);
      cluster.run(3000);
      assert(!isVoter(cluster, first), "nobody founds a cluster alone");
      cluster.start(second);
      choose(cluster, first, "x");
      if (dead !== null) cluster.crash(dead);
      cluster.start(third);
      choose(cluster, third, "y");
      assertEquals(cluster.node(third).state.read(""), "y", `${order} without ${dead}`);
    }
  }
});

Deno.test("bootstrap does not wait when all initial members are up, and records their storage IDs (M4)", () => {
  const cluster = new VirtualCluster({ founded: false });
  for (const name of ["A", "B", "C"]) cluster.start(name);
  assert(cluster.runUntil(() => cluster.nodes.every(({ state }) => !state.members.isFounding), 500));
  cluster.run(500);
  const memories = cluster.nodes.map(({ voter }) => voter.storageId);
  for (const { state } of cluster.nodes) {
    assertEquals(state.members.save().members.map(({ memory }) => memory), memories);
  }
});

Deno.test("bootstrap waits one second for a silent initial member, which may know an existing chain (M4)", () => {
  const cluster = new VirtualCluster({ founded: false });
  for (const name of ["A", "B"]) cluster.start(name);
  choose(cluster, "A", "x");
  cluster.wipe("A");
  cluster.isLost = (from) => from === "B";
  for (const name of ["A", "C"]) cluster.start(name);
  cluster.run(900);
  cluster.heal();
  choose(cluster, "C", "y");
  assertEquals(cluster.node("C").instanceNumber, cluster.chain.size, "no instance is decided twice");
});

Deno.test("a reply addressed to an earlier storage ID does not count towards bootstrap (M4)", () => {
  const node = new PlainNode(optionsFor("A"));
  node.step({ kind: "start" });
  const snapshot = { type: "snapshot", instanceNumber: 0, snapshot: node.state.save(), lease: "none" } as const;
  for (const peer of ["B", "C"]) node.heartbeats.receive(peer, new PlainNode(optionsFor(peer)).heartbeats.helloTo("A"));
  for (const memory of ["earlier", node.voter.storageId]) {
    for (const peer of ["B", "C"]) answers(node, peer, { ...snapshot, answers: memory });
    assertEquals(node.voter.hasVote, memory !== "earlier");
  }
});

Deno.test("nodes started with join never bootstrap a cluster (M4)", () => {
  const cluster = new VirtualCluster({ founded: false });
  for (const name of ["A", "B", "C"]) cluster.start(name, { join: true });
  cluster.run(5000);
  assertEquals(cluster.chain.size, 0);
});

Deno.test("a node started with join does not complete the majority of an empty initial member (M4)", () => {
  const cluster = new VirtualCluster({ founded: false });
  cluster.start("B");
  cluster.start("C", { join: true });
  cluster.run(10_000);
  assertEquals(cluster.node("B").voter.status, "bootstrapping");
  cluster.start("A");
  assert(cluster.runUntil(() => cluster.nodes.every(({ voter }) => voter.isMember), 5000));
});

Deno.test("a node that cannot bootstrap because the others have join names them", () => {
  const cluster = new VirtualCluster({ founded: false });
  for (const name of "ABC") cluster.start(name, { join: name !== "A" });
  cluster.run(5000);
  assertStringIncludes(
    cluster.node("A").voter.troubles[0]!.text,
    'but the option "join" keeps B, C out of a bootstrap: if the cluster is new, restart B, C without "join"',
  );
});

Deno.test("an initial member that is started with join does not delay a bootstrap, even with waitForAll", () => {
  for (const waitForAll of [false, true]) {
    const cluster = new VirtualCluster({ founded: false });
    for (const name of "ABC") cluster.start(name, { waitForAll, join: name === "C" });
    assert(cluster.runUntil(() => cluster.node("A").voter.isMember, cluster.node("A").settings.foundingMs / 2));
  }
});

Deno.test("nodes with different initial members do not bootstrap, and both report it (M9)", () => {
  const cluster = new VirtualCluster({ nodes: ["A", "B"], founded: false });
  cluster.start("A");
  cluster.start("B", { founders: new Map([["A", "A"], ["B", "B"], ["C", "C"]]) });
  cluster.run(5000);
  assertEquals(cluster.chain.size, 0);
  for (const { voter } of cluster.nodes) {
    const trouble = voter.troubles.find(({ kind }) => kind === "other_configuration");
    assertStringIncludes(trouble?.text ?? "", "found a cluster of A, B");
  }
});

Deno.test("a node with an unlisted storage ID makes no promises and reports that it has no vote (M3)", () => {
  const node = begin(PlainNode);
  node.voter.restore({ ...node.save(), memory: "another" });
  assertEquals(answers(node, "B", prepare("1.B")), ["ignores prepare: this node may not vote for its sender now"]);
  node.step({ kind: "message", from: "B", message: { type: "position_request", poll: 7, clusterId: CLUSTER_ID } });
  const [effect] = node.takeEffects();
  assert(effect?.kind === "send" && effect.message.type === "position");
  assertEquals(effect.message.voter, null);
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
  const memory = cluster.node("A").voter.storageId;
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
  const memory = cluster.node("A").voter.storageId;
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
    const { voter } = cluster.node("C");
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
  const { voter } = cluster.node("C");
  cluster.request("A", { operation: "remove", requestId: "r", member: "C", memory: voter.storageId, timeoutMs: 5000 });
  assert(cluster.runUntil(() => cluster.retired.has("C")));
  assertEquals([voter.status, voter.hasVote], ["retired", false]);
});
