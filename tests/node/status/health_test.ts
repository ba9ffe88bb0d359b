// Status requests.
import type { StatusResult } from "../../../src/protocol/requests.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { prepare } from "../../paxos/instance/ids.ts";
import { type Answers, VirtualCluster } from "../../support/virtual_cluster.ts";

function ask(cluster: VirtualCluster, name: string, reach: boolean): Answers {
  return cluster.request(name, { operation: "status", requestId: `status ${name} ${cluster.nowMs}`, reach });
}

function statusIn([answer]: Answers): StatusResult {
  assert(answer?.result === "status", "no status");
  return answer;
}

Deno.test("status reports the node's value, acceptor state and members", () => {
  const cluster = new VirtualCluster();
  cluster.propose("A", "x");
  cluster.run(20);
  const { value, nodeInstanceNumber, promisedId, acceptedId, votes, members, troubles } = statusIn(
    ask(cluster, "B", false),
  );
  assertEquals([value, nodeInstanceNumber, promisedId, acceptedId], ["x", 2, { number: 1, node: "A" }, null]);
  assertEquals([votes, members.map(({ name }) => name), troubles], [true, ["A", "B", "C"], []]);
});

Deno.test("status with reach responds as soon as all peers have answered the poll", () => {
  const cluster = new VirtualCluster();
  cluster.run(10);
  const responses = ask(cluster, "A", true);
  cluster.run(2);
  assertEquals(statusIn(responses).peers, ["B", "C"].map((name) => ({ name, heardMs: 0, answers: true })));
});

Deno.test("status reports an unreachable peer and its last contact after the poll times out", () => {
  const cluster = new VirtualCluster();
  cluster.run(10);
  cluster.crash("C");
  const responses = ask(cluster, "A", true);
  cluster.run(390);
  assertEquals(responses, []);
  cluster.run(100);
  const [, { answers, heardMs }] = statusIn(responses).peers as [unknown, StatusResult["peers"][number]];
  assert(!answers && heardMs !== null && heardMs > 390);
});

Deno.test("a node with exhausted proposal numbers reports it in status and keeps voting", () => {
  const cluster = new VirtualCluster();
  cluster.send("B", "A", { ...prepare(`${2 ** 52}.B`), instanceNumber: 1 });
  cluster.run(10);
  const { troubles, promisedId } = statusIn(ask(cluster, "A", false));
  assertStringIncludes(troubles[0]!.text, "find out which peer sent it");
  assertEquals(promisedId?.number, 2 ** 52);
});
