// A new cluster does not wait for initial members that have not started.
import { FollowingNode, MasterNode } from "../../../../src/mod.ts";
import { DEFAULT_QUOTA_BYTES } from "../../../../src/node/state/limits.ts";
import { assert, assertEquals } from "../../../assert.ts";
import { type ClusterOptions, VirtualCluster } from "../../../support/virtual_cluster.ts";

const newCluster = (options: ClusterOptions) => new VirtualCluster({ founded: false, recalls: true, ...options });

function twoOfThree(options: ClusterOptions) {
  const cluster = newCluster(options);
  for (const name of "AB") cluster.start(name);
  cluster.run(10_000);
  return cluster;
}

function write(cluster: VirtualCluster, value: string) {
  const answers = cluster.propose(cluster.masters[0] ?? "A", value);
  assert(cluster.runUntil(() => answers.length > 0));
  assertEquals(Object(answers[0]).outcome, "chosen");
}

for (const nodeClass of [FollowingNode, MasterNode]) {
  Deno.test(`${nodeClass.name}: a new cluster has its ID and quota after the first entry, despite lost heartbeats`, () => {
    for (let seed = 1; seed <= 20; seed++) {
      const cluster = newCluster({ nodeClass, seed });
      cluster.isLost = (_from, _to, message) => "hello" in message && cluster.random() < 0.7;
      for (const name of seed % 2 ? "AB" : "ABC") cluster.start(name);
      assert(cluster.runUntil(() => cluster.chain.has(0)));
      const { clusterId, quota } = cluster.nodes.find(({ instanceNumber }) => instanceNumber > 0)!.state;
      assertEquals([typeof clusterId, quota], ["string", DEFAULT_QUOTA_BYTES], `seed ${seed}`);
    }
  });

  Deno.test(`${nodeClass.name}: a late initial member fetches the store, and restores a lost quorum`, () => {
    const cluster = twoOfThree({ nodeClass });
    write(cluster, "x".repeat(200_000));
    cluster.crash("B");
    cluster.start("C");
    cluster.run(15_000);
    assertEquals(cluster.node("C").state.read("")?.length, 200_000);
    write(cluster, "y");
  });
}
