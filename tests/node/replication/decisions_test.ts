// The decision records behind `paxos explain`.
import { explanationLines, forcingPromise } from "../../../src/cli/explain/explanation.ts";
import type { Decision } from "../../../src/protocol/status_reports.ts";
import { MAX_DECISIONS } from "../../../src/node/replication/decisions.ts";
import { MasterNode, PlainNode } from "../../../src/mod.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { accept, accepted, id, nack, promise } from "../../paxos/instance/ids.ts";
import { answers, begin, entry } from "../../support/alone.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

function explain(cluster: VirtualCluster, name: string, instanceNumber: number): Decision | null {
  const requestId = `explain ${name} ${instanceNumber}`;
  const [answer] = cluster.request(name, { operation: "explain", requestId, instanceNumber });
  return answer?.result === "explained" ? answer.decision : null;
}

Deno.test("explain lists the promises on the proposer, and only the acceptors on other nodes", () => {
  const cluster = new VirtualCluster();
  cluster.propose("A", "x", { key: "k" });
  cluster.run(20);
  const known = { instanceNumber: 1, proposalId: id("1.A"), text: "k = x", promisedEarlier: false };
  const promises = ["A", "B"].map((acceptor) => ({ acceptor, acceptedId: null }));
  assertEquals(explain(cluster, "A", 1), { ...known, acceptedBy: ["A", "B"], promises });
  assertEquals(explain(cluster, "B", 1), { ...known, acceptedBy: ["A", "B"], promises: null });
  assertEquals(explain(cluster, "A", 2), null, "it is not decided");
});

Deno.test("explain lists only votes that the node has seen, even if they are no quorum", () => {
  const cluster = new VirtualCluster({ nodeClass: MasterNode });
  assert(cluster.runUntil(() => cluster.masters.length === 1));
  const [master] = cluster.masters;
  const told = cluster.propose(master!, "x");
  assert(cluster.runUntil(() => told.length > 0));
  cluster.run(100);
  const [answer] = told;
  const instanceNumber = answer?.result === "proposed" ? answer.instanceNumber! : -1;
  const other = ["A", "B", "C"].find((name) => name !== master)!;
  const decision = explain(cluster, other, instanceNumber)!;
  assertEquals(decision.acceptedBy, [other]);
  const text = explanationLines({ decision, members: ["A", "B", "C"], withoutPromises: "" }).join("\n");
  assertStringIncludes(text, `The nodes that answer have seen only the votes of ${other}:`);
  assertStringIncludes(text, "any 2 members include one of those that accepted");
});

Deno.test("explain shows which promise reported an adopted value", () => {
  const cluster = new VirtualCluster();
  cluster.abandonX();
  cluster.propose("C", "y");
  cluster.run(1000);
  const decision = explain(cluster, "C", 1);
  assertEquals([decision?.text, forcingPromise(decision?.promises ?? [])], ["x", {
    acceptor: "B",
    acceptedId: id("1.A"),
  }]);
});

Deno.test("a node keeps the last 1,024 decisions and truncates long descriptions", () => {
  const node = begin(PlainNode);
  for (let i = 1; i <= MAX_DECISIONS + 1; i++) {
    answers(node, "B", accept("1.B", entry("x".repeat(1000), { session: [0, "s", i] })));
    answers(node, "B", accepted("1.B"));
  }
  assertEquals([node.replication.decisions.recall(1), node.replication.decisions.recall(2)?.text], [
    null,
    `${"x".repeat(200)}...`,
  ]);
});

Deno.test("explain shows the promises of a proposal that is chosen after its proposer has moved to a higher ID", () => {
  const node = begin(PlainNode);
  const update = { value: "x", session: [0, "s", 1] } as const;
  const request = { operation: "propose", requestId: "r", update, timeoutMs: 1000 } as const;
  node.step({ kind: "request", from: "client", request });
  node.takeEffects();
  answers(node, "B", promise("1.A"));
  answers(node, "C", nack("1.A", "5.C"));
  node.step({ kind: "timer", name: "backoff" });
  assertEquals(node.paxos.proposer.proposalId, id("6.A"));
  answers(node, "B", accepted("1.A"));
  const promises = ["A", "B"].map((acceptor) => ({ acceptor, acceptedId: null }));
  assertEquals(node.replication.decisions.recall(1)?.promises, promises);
});
