// The three ways to create a cluster, and the configurations that prevent it.
import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import { clockInstance } from "../../../src/protocol/instance_numbers.ts";
import { DEFAULT_QUOTA_BYTES } from "../../../src/store/limits.ts";
import { listOf } from "../../../src/sim/world/cluster.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { Tally } from "../tally.ts";
import type { VirtualCluster } from "../../support/virtual_cluster.ts";
import { choose, clusterIds, create, newCluster, ON_REQUEST, start, trouble, voters } from "./new_clusters.ts";

/** Each starts A, B and C so that they create a cluster. */
const WAYS: Record<string, (cluster: VirtualCluster) => void> = {
  "waitForAll": (cluster) => start(cluster, "ABC", { waitForAll: true }),
  "a create request": (cluster) => {
    start(cluster, "ABC", ON_REQUEST);
    while (create(cluster, "B") !== "created" && cluster.nowMs < 60_000) cluster.run(50);
  },
  "sibling files": (cluster) => {
    cluster.writeSiblingFiles();
    start(cluster, "ABC", ON_REQUEST);
  },
};

for (const nodeClass of [FollowingNode, MasterNode]) {
  for (const [way, bootstrap] of Object.entries(WAYS)) {
    Deno.test(`${nodeClass.name}: a bootstrap by ${way} admits all members, despite lost heartbeats (M4)`, () => {
      for (let seed = 1; seed <= 5; seed++) {
        const cluster = newCluster({ nodeClass, seed });
        cluster.isLost = (_from, _to, message) => message.type === "hello" && cluster.random() < 0.5;
        bootstrap(cluster);
        assert(cluster.runUntil(() => voters(cluster) === "ABC"), `seed ${seed}`);
        const seats = cluster.nodes.map(({ name, membership: { voter } }) => {
          return { name, address: name, memory: voter.storageId, since: 0 };
        });
        for (const { state } of cluster.nodes) {
          assertEquals([state.members.save().members, state.quota], [seats, DEFAULT_QUOTA_BYTES]);
        }
        cluster.run(5000);
        assertEquals([clusterIds(cluster).length, cluster.masters.length], [1, nodeClass === MasterNode ? 1 : 0]);
        choose(cluster, "C", "x");
      }
    });
  }

  Deno.test(`${nodeClass.name}: two nodes on one host choose a value, and a late third can vote (M4)`, () => {
    for (const [first, second, late] of ["ABC", "CAB", "BCA"] as unknown as [string, string, string][]) {
      const cluster = newCluster({ nodeClass });
      cluster.writeSiblingFiles();
      start(cluster, first);
      assertEquals(clusterIds(cluster), []);
      start(cluster, second);
      choose(cluster, first, "x".repeat(200_000));
      cluster.run(1000);
      cluster.crash(second);
      start(cluster, late);
      assertEquals(cluster.node(late).state.store.read("")?.length, 200_000);
      choose(cluster, late, "y");
    }
  });
}

Deno.test("a bootstrap does not wait once all initial members run", () => {
  for (const areSiblings of [false, true]) {
    const cluster = newCluster();
    if (areSiblings) cluster.writeSiblingFiles();
    for (const name of "ABC") cluster.start(name);
    assert(cluster.runUntil(() => voters(cluster) === "ABC", cluster.settings.foundingMs / 2));
  }
});

Deno.test("a cluster of one node creates itself, even without waitForAll", () => {
  const cluster = newCluster({ nodes: ["A"] });
  cluster.start("A", ON_REQUEST);
  choose(cluster, "A", "x");
});

Deno.test("with waitForAll, a bootstrap waits for the last initial member, and names it (M4)", () => {
  const cluster = newCluster();
  start(cluster, "AB");
  assertEquals(clusterIds(cluster), []);
  assertStringIncludes(trouble(cluster, "A", "waits_for_all"), "no answer from C");
  cluster.start("C");
  assert(cluster.runUntil(() => voters(cluster) === "ABC", 1000));
});

Deno.test("without waitForAll, empty nodes wait for a create request, which needs all of them (M4)", () => {
  const cluster = newCluster();
  start(cluster, "AB", ON_REQUEST);
  assertStringIncludes(create(cluster, "A"), "no answer from C");
  start(cluster, "C", ON_REQUEST);
  assertEquals(clusterIds(cluster), []);
  for (const name of "ABC") assertStringIncludes(trouble(cluster, name, "not_created"), "run `paxos create`");
  assertEquals(create(cluster, "A"), "created");
  assert(cluster.runUntil(() => voters(cluster) === "ABC", 1000));
});

Deno.test("an empty node chooses nothing and answers no read, until its cluster is created (M4)", () => {
  const cluster = newCluster();
  start(cluster, "ABC", ON_REQUEST);
  const told = [cluster.get("A"), cluster.propose("B", "x")];
  cluster.run(2000);
  assertEquals([told, voters(cluster), cluster.chain.size], [[[], []], "", 0]);
  create(cluster, "C");
  assert(cluster.runUntil(() => told.every((answers) => answers.length > 0), 2000));
  assertEquals(told.map(([answer]) => answer!.result), ["value", "proposed"]);
});

Deno.test("nodes on one host with separate directories create one cluster once all of them run (M4)", () => {
  const cluster = newCluster();
  for (const name of "ABC") cluster.writeSiblingFiles(name);
  start(cluster, "AB");
  assertEquals(clusterIds(cluster), []);
  start(cluster, "C");
  assertEquals([voters(cluster), clusterIds(cluster).length], ["ABC", 1]);
});

Deno.test("two nodes that share a state directory admit a third member that has its own", () => {
  for (const order of ["ABC", "CAB", "ACB"]) {
    const cluster = newCluster();
    for (const names of ["AB", "C"]) cluster.writeSiblingFiles(names);
    start(cluster, order);
    assertEquals([voters(cluster), clusterIds(cluster).length], ["ABC", 1], order);
  }
});

Deno.test("two wiped nodes on one host join the cluster of a third that answers within a second (M4)", () => {
  const cluster = newCluster({ founded: true });
  cluster.run(1000);
  for (const name of "AB") cluster.wipe(name);
  cluster.writeSiblingFiles("AB");
  cluster.isolate("C");
  for (const name of "AB") cluster.start(name);
  cluster.run(cluster.settings.foundingMs / 2);
  cluster.heal();
  cluster.run(20_000);
  assertEquals([voters(cluster), clusterIds(cluster)], ["C", ["first"]]);
});

Deno.test("initial state files on one host create no cluster with members that are no longer configured", () => {
  const cluster = newCluster();
  cluster.writeSiblingFiles("AB");
  const founders = listOf(["A", "B", "D"]);
  start(cluster, "AB", { founders });
  assertEquals(clusterIds(cluster), []);
  start(cluster, "D", { founders });
  assertEquals([voters(cluster), cluster.node("A").state.members.names], ["ABD", ["A", "B", "D"]]);
});

Deno.test("with startsAtClock, a cluster starts at the median of its members' clocks, and its history has no gap", () => {
  const wallMs = (name: string) => 1.8e12 + { A: 0, B: 60_000, C: 1e12 }[name]!;
  const cluster = newCluster({ wallMs });
  const options = { ...ON_REQUEST, startsAtClock: true };
  start(cluster, "ABC", options);
  cluster.crash("B");
  start(cluster, "B", options);
  assertEquals(create(cluster, "A"), "created");
  cluster.run(1000);
  const first = clockInstance(wallMs("B"));
  assertEquals(cluster.nodes.map(({ instanceNumber }) => instanceNumber), [first, first, first]);
  choose(cluster, "A", "x");
  assertEquals([...cluster.chain.keys()], [0, first]);
  const [changes] = cluster.request("A", { operation: "watch", requestId: "w", key: "", from: 0, timeoutMs: 0 });
  assertEquals(changes?.result === "updates" && [changes.from, changes.updates], [0, [[first, "x"]]]);
});

Deno.test("nodes with different initial members create no cluster, and report both lists (M4)", () => {
  const cluster = newCluster({ nodes: [..."ABCDE"] });
  start(cluster, "AB", { founders: listOf([..."ABC"]) });
  start(cluster, "CDE");
  assertEquals(clusterIds(cluster), []);
  const text = "node C is configured with the initial members A, B, C, D, E, and node A with A, B, C";
  assertStringIncludes(trouble(cluster, "A", "other_configuration"), text);
  assertStringIncludes(create(cluster, "A"), text);
  assertStringIncludes(trouble(cluster, "D", "other_configuration"), "node A is configured with");
  for (const name of "AB") cluster.crash(name);
  start(cluster, "AB");
  assertEquals(voters(cluster), "ABCDE");
});

Deno.test("the configured nodes may change after the bootstrap", () => {
  const cluster = newCluster();
  start(cluster, "ABC");
  cluster.crash("C");
  start(cluster, "C", { founders: listOf(["B", "C", "F"]) });
  choose(cluster, "C", "x");
  assertEquals(cluster.nodes.flatMap(({ membership: { voter } }) => voter.troubles), []);
});

Deno.test("nodes with different state machines create no cluster, and name both machines (M4)", () => {
  const cluster = newCluster();
  start(cluster, "AB");
  start(cluster, "C", { createMachine: () => new Tally() });
  assertEquals(clusterIds(cluster), []);
  assertStringIncludes(create(cluster, "A"), "node C runs the state machine");
  assertStringIncludes(create(cluster, "C"), "runs only the key-value store");
  cluster.wipe("C");
  start(cluster, "C");
  assertEquals(voters(cluster), "ABC");
});

Deno.test("an initial member with join prevents every bootstrap that needs it, and the others name it (M4)", () => {
  const cluster = newCluster();
  cluster.writeSiblingFiles();
  start(cluster, "BC", { join: true });
  start(cluster, "A");
  assertStringIncludes(create(cluster, "A"), 'if the cluster is new, restart B, C without "join"');
  assertStringIncludes(create(cluster, "B"), "waits to be admitted");
  assertEquals(clusterIds(cluster), []);
});

Deno.test("a node with join does not create a cluster of one", () => {
  const cluster = newCluster({ nodes: ["A"] });
  start(cluster, "A", { join: true });
  assertEquals(clusterIds(cluster), []);
});

Deno.test("a joining node that lists itself waits for the bootstrap of the others, and is then admitted", () => {
  const cluster = newCluster();
  start(cluster, "D", { join: true, founders: listOf([..."ABCD"]) });
  start(cluster, "ABC");
  assertEquals(voters(cluster), "ABCD");
});
