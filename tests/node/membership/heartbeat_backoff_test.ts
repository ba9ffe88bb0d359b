import { assert } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

Deno.test("heartbeats to a peer stop backing off once it answers", () => {
  const cluster = new VirtualCluster();
  cluster.run(1000);
  cluster.cut("A", "B");
  cluster.run(100_000);
  cluster.heal();
  const knowEachOther = () =>
    cluster.node("A").membership.heartbeats.of("B") !== null &&
    cluster.node("B").membership.heartbeats.of("A") !== null;
  assert(cluster.runUntil(knowEachOther, 100_000));
  assert(!cluster.runUntil(() => !knowEachOther(), 30_000));
});
