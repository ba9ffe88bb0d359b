import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { assert, assertEquals } from "../../assert.ts";

const isHello = (message: { readonly type: string }) => message.type === "hello";

Deno.test("nodes learn their peers' configuration at startup", () => {
  const cluster = new VirtualCluster();
  cluster.run(10);
  const { founders, mode, memory, asks } = cluster.node("A").membership.heartbeats.of("B")!;
  assertEquals({ founders, mode, memory }, {
    founders: ["A", "B", "C"],
    mode: "plain",
    memory: cluster.node("B").membership.voter.storageId,
  });
  assertEquals([asks, cluster.node("B").membership.heartbeats.of("nobody")], [false, null]);
  cluster.run(60_000);
  assertEquals(cluster.node("C").membership.heartbeats.of("A")?.memory, cluster.node("A").membership.voter.storageId);
});

Deno.test("a silent peer's heartbeat expires, and heartbeats to it back off", () => {
  const cluster = new VirtualCluster();
  cluster.run(10);
  const asked: number[] = [];
  cluster.isLost = (from, to, message) => {
    if (!isHello(message) || (from !== "C" && to !== "C")) return false;
    if (from === "A") asked.push(cluster.nowMs);
    return true;
  };
  cluster.run(10_000);
  assertEquals(cluster.node("A").membership.heartbeats.of("C"), null);
  assertEquals(cluster.node("A").membership.heartbeats.of("B") === null, false);
  asked.length = 0;
  cluster.run(600_000);
  assertEquals(asked.length < 16, true, `asked ${asked.length} times in ten minutes`);
  cluster.isLost = () => false;
  cluster.crash("C");
  cluster.start("C");
  cluster.run(10);
  assertEquals(
    cluster.node("A").membership.heartbeats.of("C") === null,
    false,
    "a node sends a heartbeat at its start",
  );
});

Deno.test("restarted members promptly admit a node that has long been waiting to join", () => {
  const cluster = new VirtualCluster();
  cluster.isLost = (from, _to, message) => from === "D" && message.type === "join" && message.instead !== null;
  cluster.start("D", { join: true });
  cluster.run(1000);
  for (const name of "ABC") cluster.crash(name);
  cluster.run(80_000);
  cluster.heal();
  for (const name of "ABC") cluster.start(name);
  assert(cluster.runUntil(() => cluster.node("D").membership.voter.hasVote, 5000));
});
