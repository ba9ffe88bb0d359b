import { FollowingNode } from "../../../../src/mod.ts";
import { understands } from "../../../../src/sim/world/protocol_v1.ts";
import { assert, assertEquals } from "../../../assert.ts";
import { VirtualCluster } from "../../../support/virtual_cluster.ts";

Deno.test("a node that was just downgraded to protocol version 1 reads while its last heartbeat still counts", () => {
  const cluster = new VirtualCluster({ nodeClass: FollowingNode, version: 1 });
  cluster.crash("C");
  cluster.run(100);
  cluster.crash("A");
  cluster.isLost = (from, to, message) => (from === "A" || to === "A") && !understands("first", message);
  cluster.start("A", { newestVersion: 1 });
  const answers = cluster.get("A");
  cluster.run(100);
  assert(cluster.node("B").heartbeats.of("A") !== null);
  assertEquals(answers.map(({ result }) => result), ["value"]);
});
