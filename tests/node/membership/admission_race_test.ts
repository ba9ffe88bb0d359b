import { assert } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

Deno.test("a replacement is admitted although a heartbeat of the old host follows each of its own", () => {
  const cluster = new VirtualCluster();
  cluster.run(100);
  const hello = cluster.node("C").membership.heartbeats.helloTo("A");
  cluster.wipe("C");
  cluster.isLost = (from, to, message) => {
    if (from === "C" && message.type === "join") cluster.send(from, to, { type: "hello", instanceNumber: 0, hello });
    return false;
  };
  cluster.start("C");
  assert(cluster.runUntil(() => cluster.node("C").membership.voter.hasVote, 5000));
});
