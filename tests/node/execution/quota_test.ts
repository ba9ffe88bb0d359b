// The quota of a cluster.
import { assert, assertEquals } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

function clusterOf(): VirtualCluster {
  const cluster = new VirtualCluster({ founded: false });
  for (const name of ["A", "B", "C"]) cluster.start(name);
  cluster.run(5000);
  return cluster;
}

/** Returns `chosen`, or the reason for the refusal. */
function setQuota(cluster: VirtualCluster, quota: number): string {
  const answers = cluster.propose("A", null, { steps: [], quota });
  cluster.run(500);
  const answer = answers[0]!;
  return answer.result === "proposed" ? answer.outcome : answer.result === "refused" ? answer.reason : answer.result;
}

Deno.test("a member that is down blocks no change of the quota", () => {
  const cluster = clusterOf();
  cluster.wipe("C");
  cluster.run(10_000);
  assertEquals(setQuota(cluster, 300_000_000), "chosen");
  assertEquals(setQuota(cluster, 5000), "chosen");
  assertEquals(cluster.node("B").state.quota, 5000);
});

Deno.test("a node redirects clients while it receives the store", () => {
  const cluster = clusterOf();
  for (const key of ["a", "b", "c", "d"]) cluster.propose("A", "x".repeat(700_000), { key });
  cluster.run(500);
  cluster.wipe("C");
  cluster.isLost = (_from, _to, message) => message.type === "fetch";
  cluster.start("C");
  assert(cluster.runUntil(() => cluster.node("C").replication.transfer.report !== null));
  for (const update of [{ key: "k".repeat(1024) }, { steps: [] }, { steps: [], quota: 5000 }]) {
    const answers = cluster.propose("C", null, update);
    cluster.run(1);
    const [answer] = answers;
    assertEquals(answer?.result, "redirected");
  }
});
