import { assert, assertEquals } from "../assert.ts";
import { formatResult } from "../support/story.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";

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

Deno.test("a node that sees a newer instance asks at once, and is brought up to date a round trip later (S5)", () => {
  const cluster = behind();
  cluster.propose("A", "y");
  cluster.run(3);
  assertEquals(cluster.node("C").instanceNumber, 2);
});

Deno.test("a node that drives an old instance is told where the chain stands, and its value goes into the right one (S5)", () => {
  const cluster = behind();
  const told = cluster.propose("C", "y");
  cluster.run(20);
  assertEquals(told.map(formatResult), ["chosen 2"]);
});

Deno.test("a node that is behind finds out by itself, though nobody says a word", () => {
  const cluster = behind();
  assert(cluster.runUntil(() => cluster.node("C").instanceNumber === 2, 3000));
});

Deno.test("a node that starts asks at once where the chain stands", () => {
  const cluster = behind();
  cluster.crash("C");
  cluster.start("C");
  cluster.run(2);
  assertEquals(cluster.node("C").instanceNumber, 2);
});

Deno.test("a node asks a peer, and tells a peer, at most once in 50 ms, however often it has a reason", () => {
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

Deno.test("a node that falls behind again just after it has caught up asks when the pause is over", () => {
  const cluster = behind();
  cluster.isLost = (from, to, { type }) => to === "C" && (type === "accept" || from === "B");
  cluster.propose("A", "y");
  cluster.run(10);
  cluster.send("A", "C", { type: "sync", instanceNumber: 3 });
  cluster.run(70);
  assertEquals(cluster.node("C").instanceNumber, 3);
});

Deno.test("each peer has its turn before a node asks any of them again", () => {
  const cluster = new VirtualCluster({ nodes: ["A", "B", "C", "D", "E", "F", "G"] });
  cluster.run(100);
  const asked: string[] = [];
  cluster.isLost = (from, to, message) => {
    if (from === "A" && message.type === "sync" && message.hello === undefined) asked.push(to);
    return false;
  };
  cluster.runUntil(() => asked.length === 6);
  assertEquals(asked.sort(), ["B", "C", "D", "E", "F", "G"]);
});
