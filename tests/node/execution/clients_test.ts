// The responses that clients get to their updates.
import type { ProposeRequest } from "../../../src/protocol/requests.ts";
import { PlainNode } from "../../../src/mod.ts";
import { MAX_PROPOSALS } from "../../../src/node/replication/pending_updates.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { accept, accepted } from "../../paxos/instance/ids.ts";
import { begin, CLUSTER_ID, entry } from "../../support/alone.ts";
import { formatResult } from "../../support/story.ts";
import { type Answers, VirtualCluster } from "../../support/virtual_cluster.ts";

function textOf([answer]: Answers): string | null | undefined {
  return answer?.result === "proposed" ? answer.text : undefined;
}

Deno.test("the response to an update has its instance and, if it was rejected, the reason", () => {
  const cluster = new VirtualCluster();
  const first = cluster.propose("A", "x");
  cluster.run(20);
  const second = cluster.propose("B", "y", { expect: "z" });
  cluster.run(20);
  assertEquals([first, second].map((responses) => responses.map(formatResult)), [["chosen 1"], ["not_chosen 2"]]);
  assertEquals(textOf(second), 'the value is "x", not "z"');
});

Deno.test("an update retried on any node is applied once and gets the same response", () => {
  const cluster = new VirtualCluster();
  const update = { value: "x", session: [1, "s", 1] } as const;
  const request: ProposeRequest = { operation: "propose", requestId: "r", update, timeoutMs: 1000 };
  for (const name of ["A", "B", "C"]) cluster.request(name, { ...request, requestId: name });
  cluster.run(200);
  cluster.propose("C", "y");
  cluster.run(100);
  const late = cluster.request("B", request);
  cluster.run(100);
  assertEquals(late.map(formatResult), ["chosen 1"]);
  assertEquals(cluster.node("A").state.store.read(""), "y");
});

Deno.test("an update that times out without a quorum is unknown, and may still be chosen (C3)", () => {
  const cluster = new VirtualCluster();
  cluster.isLost = (_from, _to, { type }) => type === "accepted";
  const responses = cluster.propose("A", "x", {}, 300);
  cluster.run(299);
  assertEquals(responses, []);
  cluster.run(1);
  assertEquals(responses.map(formatResult), ["unknown"]);
  cluster.heal();
  cluster.run(5000);
  assertEquals(cluster.node("B").state.store.read(""), "x");
});

Deno.test("a client gets its outcome when the node learns it from a snapshot", () => {
  const cluster = new VirtualCluster();
  cluster.isLost = (_from, to, { type }) => to === "A" && (type === "accepted" || type === "snapshot");
  const responses = cluster.propose("A", "x");
  cluster.run(20);
  assertEquals([cluster.node("A").instanceNumber, cluster.node("B").instanceNumber, responses.length], [1, 2, 0]);
  cluster.isLost = (_from, to, { type }) => to === "A" && type === "accepted";
  cluster.run(3000);
  assertEquals(responses.map(formatResult), ["chosen 1"]);
});

longTest("an oversized update is refused, and an update to a full queue is unknown", () => {
  const cluster = new VirtualCluster();
  assertEquals(cluster.propose("A", "x".repeat(2_000_000)).map(formatResult), ["refused"]);
  cluster.isolate("A");
  for (let i = 0; i < MAX_PROPOSALS; i++) assertEquals(cluster.propose("A", `${i}`), []);
  const responses = cluster.propose("A", "one more");
  assertEquals(responses.map(formatResult), ["unknown"]);
  assertStringIncludes(textOf(responses)!, `too many updates waiting (${MAX_PROPOSALS})`);
  assertEquals(cluster.request("A", { operation: "open", requestId: "o" }).map(formatResult), ["refused"]);
});

Deno.test("a response waits only for the save of the node's own vote (S1)", () => {
  for (const hasVotedBefore of [true, false]) {
    const node = begin(PlainNode);
    const update = { value: "x", session: [0, "x", 1] } as const;
    node.step({
      kind: "request",
      from: "",
      request: { operation: "propose", requestId: "r", update, timeoutMs: 9 },
    });
    const message = { instanceNumber: 1, clusterId: CLUSTER_ID, ...accept("9.B", entry("x")) };
    node.step({ kind: "message", from: "B", message });
    // Taking the effects counts as saving the vote.
    if (hasVotedBefore) node.takeEffects();
    node.step({
      kind: "message",
      from: "B",
      message: { instanceNumber: 1, clusterId: CLUSTER_ID, ...accepted("9.B") },
    });
    const effects = node.takeEffects();
    const answer = effects.find(({ kind }) => kind === "respond");
    assert(answer?.kind === "respond");
    assertEquals(answer.beforeSave === true, hasVotedBefore);
  }
});
