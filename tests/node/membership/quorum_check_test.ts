// Partial partitions: links fail while all hosts stay up.
import { MasterNode } from "../../../src/mod.ts";
import { assert, assertEquals } from "../../assert.ts";
import { scaledTest } from "../../permissions.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

const NODES = ["A", "B", "C", "D", "E"];

/** Cuts all connections but those of one node. */
function leaveOnly(hub: string, cluster: VirtualCluster): void {
  for (const a of NODES) for (const b of NODES) if (a < b && a !== hub && b !== hub) cluster.cut(a, b);
}

Deno.test("in a star partition only the hub proposes, and the other nodes redirect clients to it (A3)", () => {
  const cluster = new VirtualCluster({ nodes: NODES });
  cluster.run(3000);
  leaveOnly("A", cluster);
  const answers = ["B", "C", "D"].map((name) => cluster.propose(name, name));
  cluster.run(1000);
  assertEquals(answers.map(([answer]) => answer?.result === "redirected" && answer.master), ["A", "A", "A"]);
  const read = cluster.get("E");
  cluster.run(1000);
  assertEquals(read.map((answer) => answer.result === "redirected" && answer.master), ["A"]);

  const before = cluster.trace.length;
  for (let write = 0; write < 20; write++) {
    const beganMs = cluster.nowMs;
    const answer = cluster.propose("A", `${write}`);
    assert(cluster.runUntil(() => answer.length > 0, 1000));
    assert(cluster.nowMs - beganMs <= 5, `a write took ${cluster.nowMs - beganMs} ms`);
  }
  const disturbing = cluster.trace.slice(before).filter((line) => /[B-E] -> . prepare/.test(line));
  assertEquals(disturbing, []);

  cluster.heal();
  cluster.run(2000);
  const answer = cluster.propose("E", "e");
  assert(cluster.runUntil(() => answer.length > 0, 100));
  assertEquals(answer[0]!.result, "proposed");
});

Deno.test("one lost reply never marks a peer as unreachable", () => {
  const cluster = new VirtualCluster();
  cluster.isLost = (_from, _to, { type }) => type === "accepted";
  cluster.propose("A", "x", {}, 20);
  cluster.run(20);
  cluster.heal();
  cluster.run(100_000);
  assert(cluster.nodes.every(({ membership: { quorumCheck } }) => quorumCheck.hasQuorum));
});

Deno.test("peers forward the join of a wiped node that cannot reach the master (M5)", () => {
  const cluster = new VirtualCluster({ nodeClass: MasterNode });
  assert(cluster.runUntil(() => cluster.masters.length === 1));
  const [master] = cluster.masters;
  const [lost] = ["A", "B", "C"].filter((name) => name !== master);
  cluster.run(3000);
  cluster.wipe(lost!);
  cluster.cut(lost!, master!);
  cluster.start(lost!);
  assert(cluster.runUntil(() => cluster.node(lost!).membership.voter.hasVote, 3000));
  assertEquals(cluster.masters, [master!]);
});

scaledTest("replacing a running master from another host never yields two masters (L2)", (scale) => {
  for (let seed = 1; seed <= scale(3, 20); seed++) {
    const cluster = new VirtualCluster({ nodeClass: MasterNode, seed });
    assert(cluster.runUntil(() => cluster.masters.length === 1));
    const master = cluster.masters[0]!;
    cluster.run(1000 + 100 * seed);
    cluster.move(master);
    const isMoved = () => {
      assert(cluster.masters.length <= 1, `${cluster.masters} are master at one moment`);
      return cluster.retired.has(master) && cluster.node(master).membership.voter.hasVote &&
        cluster.masters.length === 1;
    };
    assert(cluster.runUntil(isMoved, 5000), `seed ${seed}`);
    const answer = cluster.propose(cluster.masters[0]!, "x");
    assert(cluster.runUntil(() => answer.length > 0, 1000));
  }
});

Deno.test("a node stops redirecting clients to a peer that becomes unreachable", () => {
  const cluster = new VirtualCluster({ nodes: NODES });
  cluster.run(3000);
  leaveOnly("A", cluster);
  cluster.propose("E", "x");
  assert(cluster.runUntil(() => cluster.node("E").delegate === "A", 2000));
  cluster.run(10_000);
  cluster.cut("A", "E");
  assert(cluster.runUntil(() => cluster.node("E").delegate === null, 10_000));
});

Deno.test("a peer that has lost its disk answers, but does not count towards a majority", () => {
  for (const isIntroduced of [true, false]) {
    const cluster = new VirtualCluster();
    cluster.isLost = (_from, _to, message) => !isIntroduced && message.type === "hello";
    cluster.crash("B");
    cluster.wipe("C");
    cluster.start("C");
    cluster.propose("A", "x");
    cluster.run(1000);
    assertEquals(cluster.runUntil(() => cluster.node("A").membership.quorumCheck.hasQuorum, 3000), false);
  }
});

Deno.test("a wiped node is readmitted promptly after a long partition heals (M5)", () => {
  const cluster = new VirtualCluster();
  const { syncIntervalMs } = cluster.node("A").settings;
  cluster.run(3000);
  cluster.wipe("C");
  cluster.isLost = (from, to) => from === "C" || to === "C";
  cluster.start("C");
  cluster.run(90 * syncIntervalMs);
  cluster.heal();
  assert(cluster.runUntil(() => cluster.node("C").membership.voter.hasVote, 4 * syncIntervalMs));
});
