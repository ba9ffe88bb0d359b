// Linearizable quorum reads.
import type { Position } from "../../../src/protocol/messages.ts";
import { MAX_POLLS, MAX_READS } from "../../../src/node/execution/read_barrier.ts";
import type { Input } from "../../../src/node/ports.ts";
import { FollowingNode } from "../../../src/mod.ts";
import { ReplicatedValue } from "../../../src/node/replicated_value.ts";
import { assert, assertEquals } from "../../assert.ts";
import { accept, accepted } from "../../paxos/instance/ids.ts";
import { answers, begin } from "../../support/alone.ts";
import { formatResult } from "../../support/story.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

/** Starts a read on node A at instance 1, and returns the node and its poll number. */
function startRead(): { node: ReplicatedValue; poll: number } {
  const node = begin(ReplicatedValue);
  const request = { operation: "get", requestId: "r", local: false, timeoutMs: 1000 } as const;
  node.step({ kind: "request", from: "", request });
  const [sent] = node.takeEffects();
  assert(sent?.kind === "send" && sent.message.type === "position_request");
  return { node, poll: sent.message.poll };
}

Deno.test("a read completes once a quorum is behind the reader or has accepted nothing in its instance (M8)", () => {
  const good: Position = { instanceNumber: 1, voter: "b0", hasAccepted: false };
  const cases: readonly [what: string, from: string, position: Position, isCurrent: boolean][] = [
    ["nothing accepted", "B", good, true],
    ["an earlier instance", "B", { ...good, instanceNumber: 0, hasAccepted: true }, true],
    ["something accepted", "B", { ...good, hasAccepted: true }, false],
    ["a later instance", "B", { ...good, instanceNumber: 2 }, false],
    ["no vote", "B", { ...good, voter: null }, false],
    ["a replaced storage ID", "B", { ...good, voter: "another" }, false],
    ["no member", "D", { ...good, voter: "d0" }, false],
  ];
  for (const [what, from, position, isCurrent] of cases) {
    const { node, poll } = startRead();
    assertEquals(
      answers(node, from, { type: "position", poll: poll + 1, ...good }),
      [],
      "a response to another poll",
    );
    assertEquals(answers(node, from, { type: "position", poll, ...position }), isCurrent ? ["value null"] : [], what);
  }
});

/** Returns a cluster whose leader A has proposed x for a client of `writer`, and gets no vote for it. */
function withOpenProposal(writer: string): VirtualCluster {
  const cluster = new VirtualCluster({ nodeClass: FollowingNode, settings: { keepsLeader: true } });
  cluster.run(1000);
  cluster.propose("A", "old");
  cluster.run(100);
  cluster.isLost = (_from, to, { type }) => type === "accepted" && to === "A";
  cluster.propose(writer, "x");
  assert(cluster.runUntil(() => cluster.node("C").paxos.acceptor.acceptedId?.node === "A", 10));
  return cluster;
}

function readSoon(cluster: VirtualCluster, name: string): string[] {
  const responses = cluster.get(name);
  cluster.run(5);
  return responses.map(formatResult);
}

Deno.test("a leader and its followers read beside a proposal whose votes only the leader counts (M20)", () => {
  const cluster = withOpenProposal("A");
  assertEquals(["A", "B", "C"].flatMap((name) => readSoon(cluster, name)), Array(3).fill("value old"));
});

Deno.test("a leader does not read beside a proposal whose votes a follower counts too (M20)", () => {
  assertEquals(readSoon(withOpenProposal("B"), "A").filter((result) => result !== "value x"), []);
});

Deno.test("a vote is private only if it is the node's first in its instance, and has one recipient (M20)", () => {
  const privateVoteAfter = (...accepts: (readonly [id: string, fields: object])[]) => {
    const node = begin(FollowingNode);
    for (const [id, fields] of accepts) answers(node, id.at(-1)!, { ...accept(id, {}), ...fields });
    return node.membership.polls.position.privateVote?.number;
  };
  const fast = { skipsPrepare: true };
  assertEquals(privateVoteAfter(["1.B", fast]), 1);
  assertEquals(privateVoteAfter(["1.B", fast], ["1.B", fast]), 1, "a retransmission");
  assertEquals(privateVoteAfter(["1.B", {}]), undefined, "after phase 1");
  assertEquals(privateVoteAfter(["1.B", { ...fast, learners: ["A"] }]), undefined, "a learner");
  assertEquals(privateVoteAfter(["1.B", {}], ["1.B", fast]), undefined, "a repeat of a shared vote");
  assertEquals(privateVoteAfter(["1.B", fast], ["2.C", fast]), undefined, "a second proposal");
});

Deno.test("a vote from before a restart is not private, even after a retransmission (M20)", () => {
  const cluster = withOpenProposal("A");
  const position = () => cluster.node("C").membership.polls.position;
  assert(position().privateVote !== undefined);
  let votes = 0;
  cluster.isLost = (from, _to, { type }) => type === "accepted" && (from !== "C" || ++votes > 0);
  cluster.crash("C");
  cluster.start("C");
  assert(cluster.runUntil(() => votes > 0, 200));
  assertEquals([position().hasAccepted, position().privateVote], [true, undefined]);
});

Deno.test("the poll of a read and its answers wait for no save, unlike those of a removal (M8)", () => {
  const cluster = withOpenProposal("A");
  const waitsForSave = (name: string, input: Input): boolean[] => {
    cluster.node(name).step(input);
    const effects = cluster.node(name).takeEffects();
    return effects.flatMap((effect) => effect.kind === "send" && "poll" in effect.message ? [!effect.beforeSave] : []);
  };
  const request = { operation: "get", requestId: "r", local: false, timeoutMs: 1000 } as const;
  assertEquals(waitsForSave("A", { kind: "request", from: "", request }), [false, false]);
  const { clusterId } = cluster.node("A").state;
  for (const forRead of [true, false]) {
    const message = { type: "position_request", poll: 1, forRead, clusterId: clusterId! } as const;
    assertEquals(waitsForSave("B", { kind: "message", from: "A", message }), [!forRead]);
  }
});

Deno.test("a pending read needs a quorum of the new members after a membership change (M8)", () => {
  const { node, poll } = startRead();
  answers(node, "C", { type: "position", poll, instanceNumber: 1, voter: "c0", hasAccepted: true });
  const change = { members: [{ kind: "remove", name: "C", instead: "c0" }] } as const;
  answers(node, "B", accept("1.B", change));
  assertEquals(answers(node, "B", accepted("1.B")), ["learns that instance 1 chose remove C"]);
  const position = { instanceNumber: 2, voter: "b0", hasAccepted: false };
  assertEquals(answers(node, "B", { type: "position", poll, ...position }), ["value null"]);
});

Deno.test("a late poll answer from a replaced host does not overwrite that of its replacement", () => {
  const node = begin(ReplicatedValue);
  const poll = node.membership.polls.begin(() => {});
  const answer = (voter: string, instanceNumber: number) => {
    answers(node, "B", { type: "position", poll: poll.number, instanceNumber, voter, hasAccepted: false });
    return poll.answers.get("B")?.voter;
  };
  assertEquals([answer("old", 0), answer("b0", 1), answer("old", 0)], ["old", "b0", "b0"]);
});

Deno.test("a poll asks a member again if only the host that it replaced has answered", () => {
  const { node, poll } = startRead();
  for (const [name, voter] of [["B", "old"], ["C", "c0"]] as const) {
    answers(node, name, { type: "position", poll, instanceNumber: 1, voter, hasAccepted: true });
  }
  node.step({ kind: "timer", name: "poll" });
  const asked = node.takeEffects().flatMap((effect) =>
    effect.kind === "send" && effect.message.type === "position_request" ? [effect.to] : []
  );
  assertEquals(asked, ["B"]);
});

Deno.test("a lagging node catches up before it answers a linearizable read", () => {
  const cluster = new VirtualCluster();
  cluster.isolate("C");
  cluster.propose("A", "x");
  cluster.run(20);
  cluster.heal();
  const read = cluster.get("C");
  const local = cluster.get("C", { local: true });
  cluster.run(100);
  assertEquals([read, local].map((responses) => responses.map(formatResult)), [["value x"], ["value null"]]);
});

Deno.test("a read drives resolution of an instance that has an accepted value", () => {
  const cluster = new VirtualCluster();
  cluster.isLost = (_from, _to, { type }) => type === "accepted";
  cluster.propose("A", "x");
  cluster.run(10);
  cluster.crash("A");
  cluster.heal();
  const read = cluster.get("B");
  assert(cluster.runUntil(() => read.length > 0, 1000), "it does not wait for a takeover");
  assertEquals(read.map(formatResult), ["value x"]);
});

Deno.test("a read retries its poll, and proposes nothing if nothing was accepted", () => {
  const cluster = new VirtualCluster();
  cluster.isLost = () => true;
  const read = cluster.get("A");
  cluster.run(10);
  cluster.heal();
  cluster.run(100);
  assertEquals([read.map(formatResult), cluster.chain.size], [["value null"], 0]);
});

Deno.test("a node that becomes a voter during a read counts itself in the quorum", () => {
  const cluster = new VirtualCluster();
  cluster.propose("B", "x");
  cluster.run(100);
  cluster.wipe("A");
  cluster.start("A");
  const read = cluster.get("A");
  cluster.isLost = (from, _to, { type }) => from === "C" && type === "position";
  cluster.run(1000);
  assertEquals(read.map(formatResult), ["value x"]);
});

Deno.test("reads without a quorum expire, and reads beyond the limit are refused", () => {
  const cluster = new VirtualCluster();
  cluster.isolate("A");
  const reads = Array.from({ length: MAX_READS + 1 }, () => cluster.get("A", { timeoutMs: 500 }));
  assertEquals(reads.flatMap((responses) => responses.map(formatResult)), ["refused"]);
  cluster.run(1000);
  cluster.heal();
  cluster.run(1000);
  assertEquals([reads[0], cluster.node("A").execution.reads.size], [[], 0]);
});

Deno.test("reads that arrive together share one poll, and a later read gets its own", () => {
  const cluster = new VirtualCluster();
  cluster.run(100);
  const node = cluster.node("A");
  const requestsAfter = (...ids: string[]) => {
    for (const requestId of ids) {
      node.step({
        kind: "request",
        from: "client",
        request: { operation: "get", requestId, local: false, timeoutMs: 9 },
      });
    }
    return node.takeEffects().filter(({ kind }) => kind === "send").length;
  };
  assertEquals([requestsAfter("1", "2", "3"), requestsAfter("4"), node.execution.reads.size], [2, 2, 4]);
});

Deno.test("concurrent reads share a bounded number of polls without returning stale values (M8)", () => {
  const cluster = new VirtualCluster();
  cluster.run(100);
  // Delay the responses to the first polls until after a write, which makes them stale.
  const late: Parameters<VirtualCluster["send"]>[] = [];
  let polls = 0;
  cluster.isLost = (from, to, message) => {
    if (from === "A" && to === "B" && message.type === "position_request") polls++;
    if (message.type === "position") late.push([from, to, message]);
    return to === "A";
  };
  const early = Array.from({ length: 500 }, () => cluster.get("A"));
  cluster.run(2);
  cluster.propose("B", "x");
  cluster.run(10);
  const later = Array.from({ length: 500 }, () => cluster.get("A"));
  assertEquals(polls, MAX_POLLS);
  cluster.heal();
  for (const datagram of late) cluster.send(...datagram);
  cluster.run(20);
  assert(early.every((responses) => responses.length === 1));
  assertEquals(new Set(later.map(([responses]) => responses?.result === "value" && responses.value)), new Set(["x"]));
});
