import type { PeerMessage } from "../../../src/protocol/messages.ts";
import { PlainNode } from "../../../src/mod.ts";
import { assert, assertEquals } from "../../assert.ts";
import { nack } from "../instance/ids.ts";
import { begin, CLUSTER_ID, entry } from "../../support/alone.ts";
import { formatResult } from "../../support/story.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { operationOf } from "../../support/operations.ts";

/** When each message of the type was sent to the node; the list grows. */
function sentTo(cluster: VirtualCluster, name: string, type: PeerMessage["type"]): { atMs: number; text: string }[] {
  const sent: { atMs: number; text: string }[] = [];
  const { isLost } = cluster;
  cluster.isLost = (from, to, message) => {
    if (to === name && message.type === type) sent.push({ atMs: cluster.nowMs, text: JSON.stringify(message) });
    return isLost(from, to, message);
  };
  return sent;
}

Deno.test("a proposal is driven at once, and chosen after two round trips", () => {
  const cluster = new VirtualCluster({ latencyMs: 10 });
  const told = cluster.propose("B", "x");
  assert(cluster.runUntil(() => told.length > 0));
  assertEquals([cluster.nowMs, told.map(formatResult)], [40, ["chosen 1"]]);
});

Deno.test("dueling proposers converge, and every value is chosen (A5)", () => {
  for (let seed = 1; seed <= 30; seed++) {
    const cluster = new VirtualCluster({ latencyMs: 2 * seed, seed });
    const told = ["A", "B", "C"].map((name) => cluster.propose(name, name, {}, 60_000));
    assert(cluster.runUntil(() => told.every((answers) => answers.length > 0), 10_000), `seed ${seed}`);
    assertEquals(told.flatMap((answers) => answers.map(formatResult)).sort(), ["chosen 1", "chosen 2", "chosen 3"]);
  }
});

Deno.test("each nack doubles the backoff window up to 2 s, and a decision resets it", () => {
  const node = begin(PlainNode);
  const { settings } = node;
  node.replication.proposals.add({
    update: operationOf({ value: "x", session: [0, "x", 1] }),
    bytes: 9,
    requester: { address: "", requestId: "r" },
    deadlineMs: 9,
  });
  const waits = (): number[] =>
    node.takeEffects().flatMap((effect) =>
      effect.kind === "set_timer" && effect.name === "backoff" ? [effect.delayMs] : []
    );
  const refuse = (): number[] => {
    node.drive();
    const { number } = node.paxos.proposer.proposalId!;
    const message = {
      ...nack(`${number}.A`, `${number}.B`),
      instanceNumber: node.instanceNumber,
      clusterId: CLUSTER_ID,
    };
    for (let i = 0; i < 2; i++) node.step({ kind: "message", from: "B", message });
    return waits();
  };
  // The random source always returns the middle of the window.
  const windows = Array.from({ length: 11 }, () => refuse().map((ms) => 2 * ms));
  assertEquals(windows.map((window) => window.length), Array(11).fill(1), "a second refusal says nothing new");
  assertEquals(windows.flat().slice(0, 4), [5, 10, 20, 40]);
  assertEquals(windows.flat().at(-1), settings.backoffMaxMs);
  node.learn(entry("y"));
  assertEquals(refuse().map((ms) => 2 * ms), [5]);
});

Deno.test("an accept is retransmitted unchanged, with backoff, only to peers that have not replied (S3)", () => {
  const cluster = new VirtualCluster({ nodes: ["A", "B", "C", "D", "E"] });
  cluster.isLost = (_from, to, { type }) => type === "accept" && to !== "B";
  const toB = sentTo(cluster, "B", "accept");
  const toC = sentTo(cluster, "C", "accept");
  cluster.propose("A", "x", {}, 60_000);
  cluster.run(1);
  cluster.propose("A", "y", {}, 60_000);
  cluster.run(2900);
  assertEquals([toB.length, new Set(toC.map(({ text }) => text)).size], [1, 1]);
  const gaps = toC.slice(1).map(({ atMs }, i) => atMs - toC[i]!.atMs);
  assert(gaps.length > 4);
  for (const [i, gap] of gaps.entries()) {
    const leastMs = Math.min(50 * 2 ** i, 1000);
    assert(gap >= leastMs && gap <= 1.5 * leastMs, `gap ${i} is ${gap} ms`);
  }
});

Deno.test("another node completes a silent proposer's accepted value after 3 s", () => {
  const cluster = new VirtualCluster();
  cluster.abandonX();
  cluster.run(2900);
  assertEquals(cluster.chain.size, 0);
  assert(cluster.runUntil(() => cluster.node("C").instanceNumber === 2, 1000));
  assertEquals(cluster.node("C").state.store.read(""), "x");
});

Deno.test("a restarted node completes a value that only it has accepted", () => {
  const cluster = new VirtualCluster();
  cluster.isLost = (_from, _to, { type }) => type === "accept";
  cluster.propose("A", "x");
  cluster.run(10);
  cluster.crash("A");
  cluster.heal();
  cluster.start("A");
  assert(cluster.runUntil(() => cluster.node("B").instanceNumber === 2, 5000));
  assertEquals(cluster.node("B").state.store.read(""), "x");
});

Deno.test("a proposer that has given up a refused accept proposes again for the next client", () => {
  const cluster = new VirtualCluster();
  cluster.isLost = (_from, _to, { type }) => type === "accept";
  cluster.propose("A", "x", {}, 3);
  // A promises a higher ID before its own phase 1 completes, so even A rejects the accept. C never continues.
  cluster.send("C", "A", { type: "prepare", instanceNumber: 1, proposalId: { number: 9, node: "C" } });
  cluster.run(10_000);
  const { proposer, acceptor } = cluster.node("A").paxos;
  assertEquals([proposer.accept !== null, acceptor.acceptedId], [true, null]);
  cluster.heal();
  const told = cluster.propose("A", "z");
  cluster.run(100);
  assertEquals(Object(told[0]).outcome, "chosen");
});
