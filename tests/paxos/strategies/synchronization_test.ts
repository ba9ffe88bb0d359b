import { assert, assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { withMaster } from "../../support/masters.ts";
import { formatResult } from "../../support/story.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

/** Node C has missed an instance, and hears everything from now on. */
function behind(): VirtualCluster {
  const cluster = new VirtualCluster();
  cluster.run(100);
  cluster.isolate("C");
  cluster.propose("A", "x");
  cluster.run(100);
  cluster.heal();
  assertEquals(cluster.node("C").instanceNumber, 1);
  return cluster;
}

Deno.test("a node that sees a later instance catches up in one round trip (S5)", () => {
  const cluster = behind();
  cluster.propose("A", "y");
  cluster.run(3);
  assertEquals(cluster.node("C").instanceNumber, 2);
});

Deno.test("a lagging proposer receives a snapshot and proposes its value in the current instance (S5)", () => {
  const cluster = behind();
  const told = cluster.propose("C", "y");
  cluster.run(20);
  assertEquals(told.map(formatResult), ["chosen 2"]);
});

Deno.test("a lagging node catches up in an idle cluster", () => {
  const cluster = behind();
  assert(cluster.runUntil(() => cluster.node("C").instanceNumber === 2, 3000));
});

Deno.test("a node synchronizes immediately at startup", () => {
  const cluster = behind();
  cluster.crash("C");
  cluster.start("C");
  cluster.run(2);
  assertEquals(cluster.node("C").instanceNumber, 2);
});

Deno.test("sync requests and snapshots are limited to one per peer every 50 ms", () => {
  const cluster = behind();
  cluster.isLost = (_from, _to, { type }) => type === "snapshot";
  cluster.trace.length = 0;
  for (let i = 0; i < 100; i++) {
    cluster.send("A", "C", { type: "sync", instanceNumber: 9 });
    cluster.send("C", "A", { type: "sync", instanceNumber: 0 });
    cluster.run(1);
  }
  const count = (text: string) => cluster.trace.filter((line) => line.includes(text)).length;
  assertEquals([count("C -> A sync @1"), count("A -> C snapshot")], [2, 2]);
});

Deno.test("a node that falls behind during the sync rate limit retries when it ends", () => {
  const cluster = behind();
  cluster.isLost = (from, to, { type }) => to === "C" && (type === "accept" || from === "B");
  cluster.propose("A", "y");
  cluster.run(10);
  cluster.send("A", "C", { type: "sync", instanceNumber: 3 });
  cluster.run(70);
  assertEquals(cluster.node("C").instanceNumber, 3);
});

longTest("nodes that keep up with a busy master fetch no snapshots", () => {
  const { cluster, master } = withMaster({ latencyMs: 5, maxSessions: 4 });
  cluster.trace.length = 0;
  for (let count = 0; count < 400; count++) {
    const answers = cluster.propose(master, "x");
    assert(cluster.runUntil(() => answers.length > 0));
  }
  assertEquals(cluster.trace.filter((line) => line.includes("snapshot")), []);
});

Deno.test("periodic synchronization asks every peer once before repeating any", () => {
  const cluster = new VirtualCluster({ nodes: ["A", "B", "C", "D", "E", "F", "G"] });
  cluster.run(100);
  const asked: string[] = [];
  cluster.isLost = (from, to, message) => {
    if (from === "A" && message.type === "sync") asked.push(to);
    return false;
  };
  cluster.runUntil(() => asked.length === 6);
  assertEquals(asked.sort(), ["B", "C", "D", "E", "F", "G"]);
});
