import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import { MAX_SKIP_TO } from "../../../src/protocol/instance_numbers.ts";
import { assert, assertEquals, assertThrows } from "../../assert.ts";
import { formatResult } from "../../support/story.ts";
import { type Answers, VirtualCluster } from "../../support/virtual_cluster.ts";

function advance(cluster: VirtualCluster, via: string, instanceNumber: number): Answers {
  const requestId = `to ${instanceNumber}`;
  return cluster.request(via, { operation: "advance", requestId, instanceNumber, timeoutMs: 5000 });
}

for (const nodeClass of [FollowingNode, MasterNode]) {
  Deno.test(`${nodeClass.name}: an instance skip moves all nodes only forward, and loses no update (M15)`, () => {
    const cluster = new VirtualCluster({ nodeClass });
    cluster.run(1000);
    const via = cluster.masters[0] ?? "A";
    const skipped = advance(cluster, via, 1e10);
    const written = cluster.propose(via, "x");
    cluster.run(100);
    assertEquals([...skipped, ...written].map(formatResult), ["chosen 10000000000", "chosen 10000000000"]);
    assertEquals(advance(cluster, via, 5).map(formatResult), ["chosen 10000000001"]);
    assert(cluster.runUntil(() => cluster.nodes.every((node) => node.state.store.read("") === "x"), 3000));
  });
}

Deno.test("a skip beyond the limit is refused (M15)", () => {
  const cluster = new VirtualCluster();
  assertThrows(() => advance(cluster, "A", MAX_SKIP_TO + 1), Error, "the codec refuses");
});

Deno.test("a skip whose request has timed out is dropped, and displaces no update (M15)", () => {
  const cluster = new VirtualCluster();
  cluster.isolate("C");
  cluster.request("C", { operation: "advance", instanceNumber: 1e7, requestId: "+", timeoutMs: 100 });
  cluster.run(200);
  cluster.heal();
  const answers = cluster.propose("C", "x");
  cluster.run(3000);
  assertEquals([answers.length, cluster.node("C").state.store.read(""), cluster.node("C").instanceNumber], [1, "x", 2]);
});

for (const order of [["patient", "abandoned"], ["abandoned", "patient"]] as const) {
  Deno.test(`a skip that has timed out is dropped although a shorter skip still waits: ${order[0]} first (M15)`, () => {
    const cluster = new VirtualCluster();
    const skips = {
      patient: { instanceNumber: 1000, timeoutMs: 5000 },
      abandoned: { instanceNumber: 1e7, timeoutMs: 100 },
    };
    cluster.isolate("C");
    const answers = order.map((requestId) =>
      cluster.request("C", { operation: "advance", requestId, ...skips[requestId] })
    );
    cluster.run(200);
    cluster.heal();
    cluster.run(3000);
    assertEquals(answers[order.indexOf("patient")]!.map(formatResult), ["chosen 1000"]);
    assertEquals(cluster.nodes.map((node) => node.instanceNumber), [1000, 1000, 1000]);
  });
}
