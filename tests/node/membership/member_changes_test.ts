// Membership changes that would end the cluster are not made.
import { MasterNode, PlainNode } from "../../../src/mod.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { formatResult } from "../../support/story.ts";
import { type Answers, VirtualCluster } from "../../support/virtual_cluster.ts";

function remove(cluster: VirtualCluster, via: string, member: string, more = {}): Answers {
  const memory = cluster.node(via).state.members.find(member)?.memory ?? "unheard";
  const requestId = `remove ${member} ${JSON.stringify(more)}`;
  return cluster.request(via, { operation: "remove", requestId, member, memory, timeoutMs: 5000, ...more });
}

const seatsOf = (cluster: VirtualCluster) => cluster.node("A").state.members.save().members.map(({ memory }) => memory);
const reasonOf = ([answer]: Answers) => answer?.result === "refused" ? answer.reason : `not refused: ${answer?.result}`;

for (const nodeClass of [PlainNode, MasterNode]) {
  for (const pauseMs of [0, 10_000]) {
    Deno.test(`${nodeClass.name}: two nodes started without volumes rejoin with them ${pauseMs} ms later (M14)`, () => {
      const cluster = new VirtualCluster({ nodeClass });
      cluster.run(3000);
      const volumes = new Map(cluster.disks);
      for (const name of "BC") cluster.wipe(name);
      for (const name of "BC") cluster.start(name, { join: true });
      cluster.run(3000);
      for (const name of "BC") cluster.crash(name);
      cluster.run(pauseMs);
      for (const name of "BC") cluster.disks.set(name, volumes.get(name)!);
      for (const name of "BC") cluster.start(name);
      cluster.run(10_000);
      assertEquals(seatsOf(cluster), ["a0", "b0", "c0"]);
      const answers = cluster.propose(cluster.masters[0] ?? "A", "x");
      cluster.run(1000);
      assertStringIncludes(formatResult(answers[0]!), "chosen");
    });
  }
}

Deno.test("a node that crashes right after asking to join is not added (M14)", () => {
  const cluster = new VirtualCluster();
  cluster.crash("C");
  cluster.isLost = (from, _to, message) => {
    if (from === "D" && message.type === "join" && message.instead !== null) {
      cluster.schedule(0, () => cluster.crash("D"));
    }
    return from === "D" && !cluster.isUp("D");
  };
  cluster.start("D", { join: true });
  cluster.run(10_000);
  assertEquals(cluster.node("A").state.members.names, ["A", "B", "C"]);
  cluster.heal();
  cluster.start("D", { join: true });
  assert(cluster.runUntil(() => cluster.node("D").membership.voter.hasVote, 5000), "one that stays is added");
});

Deno.test("a removal that would leave no live quorum is refused for good, unless it is forced (M14)", () => {
  const cluster = new VirtualCluster();
  cluster.crash("C");
  const answers = remove(cluster, "A", "B");
  cluster.run(1500);
  assertStringIncludes(reasonOf(answers), "the remaining members A, C would have no quorum (no vote from C)");
  cluster.start("C");
  remove(cluster, "A", "B");
  cluster.run(1000);
  assertEquals(answers.map(formatResult), ["refused", "refused"], "a retransmission gets the same answer");
  assertEquals(cluster.node("A").state.members.names, ["A", "B", "C"]);
  cluster.crash("C");
  const forced = remove(cluster, "A", "B", { force: true });
  cluster.run(1000);
  assertEquals(forced.map(formatResult), ["chosen 1"]);
});

Deno.test("a member that answers without its disk does not count as live (M14)", () => {
  const cluster = new VirtualCluster();
  cluster.wipe("C");
  cluster.isLost = (_from, _to, { type }) => type === "join";
  cluster.start("C", { join: true });
  const wrong = remove(cluster, "A", "B");
  cluster.run(2000);
  const right = remove(cluster, "A", "C");
  cluster.run(100);
  assertEquals([wrong, right].flat().map(formatResult), ["refused", "chosen 1"]);
});

Deno.test("of two removals that are each safe but unsafe together, only one is applied (M14)", () => {
  const cluster = new VirtualCluster({ nodes: ["A", "B", "C", "D"] });
  cluster.crash("D");
  remove(cluster, "A", "B");
  remove(cluster, "A", "C");
  cluster.run(10_000);
  assertEquals(cluster.node("A").state.members.names.length, 3);
});

Deno.test("a removal without a quorum is refused, and does not happen when the quorum returns (M14)", () => {
  const cluster = new VirtualCluster();
  cluster.isolate("A");
  const answers = remove(cluster, "A", "C");
  cluster.run(2000);
  assertStringIncludes(reasonOf(answers), "node A reaches no quorum (no vote from B, C)");
  cluster.heal();
  cluster.run(10_000);
  assertEquals(seatsOf(cluster), ["a0", "b0", "c0"]);
});

Deno.test("a node that missed an admission does not report that member as removed (M14)", () => {
  const cluster = new VirtualCluster();
  cluster.isolate("A");
  cluster.cut("A", "D");
  cluster.start("D", { join: true });
  assert(cluster.runUntil(() => cluster.node("D").membership.voter.hasVote, 5000));
  const answers = remove(cluster, "A", "D");
  cluster.run(2000);
  assertEquals(answers.map(formatResult), ["refused"]);
  const absent = remove(cluster, "B", "E");
  cluster.run(100);
  assertEquals(absent.map(formatResult), ["chosen 0"], "a quorum confirms that E was never a member");
});

for (const [force, otherForce] of [[false, false], [false, true], [true, false], [true, true]]) {
  Deno.test(`a removal with force ${force} outlasts a shorter request with force ${otherForce} (M14)`, () => {
    const cluster = new VirtualCluster();
    cluster.run(1000);
    cluster.isLost = (_from, _to, { type }) => type === "prepare" || type === "accept";
    const answers = remove(cluster, "A", "B", { force, timeoutMs: 30_000 });
    cluster.run(20);
    remove(cluster, "A", "B", { force: otherForce, timeoutMs: 100 });
    cluster.run(3000);
    cluster.isLost = () => false;
    cluster.run(10_000);
    assertEquals(cluster.node("A").state.members.names, ["A", "C"]);
    assertStringIncludes(formatResult(answers[0]!), "chosen");
  });
}

Deno.test("a forced removal that has timed out does not make a pending unforced removal forced (M14)", () => {
  const cluster = new VirtualCluster();
  cluster.run(1000);
  cluster.isLost = (_from, _to, { type }) => type === "prepare" || type === "accept";
  remove(cluster, "A", "B", { timeoutMs: 30_000 });
  remove(cluster, "A", "B", { force: true, timeoutMs: 100 });
  const { membership: { memberChanges } } = cluster.node("A");
  const change = { kind: "remove", name: "B", instead: "b0" } as const;
  cluster.run(50);
  assert(memberChanges.isForced(change));
  cluster.run(100);
  assertEquals([memberChanges.isWaiting(change), memberChanges.isForced(change)], [true, false]);
  memberChanges.add({ ...change, instead: "an earlier storage ID" }, Infinity, false);
  assert(memberChanges.isWaiting(change), "an outdated removal has cancelled it");
});
