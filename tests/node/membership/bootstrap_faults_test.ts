// Bootstraps that race or are interrupted, and lost disks. `VirtualCluster` throws if an instance chooses two entries.
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import type { VirtualCluster } from "../../support/virtual_cluster.ts";
import { choose, clusterIds, create, newCluster, ON_REQUEST, start, trouble, voters, write } from "./new_clusters.ts";
import { putsOf } from "../../support/operations.ts";

/** A has created the cluster, but no other node has heard of it. */
function createdOnlyByA(): VirtualCluster {
  const cluster = newCluster();
  start(cluster, "ABC", ON_REQUEST);
  cluster.isolate("A");
  assertEquals(create(cluster, "A"), "created");
  return cluster;
}

/** Allows a second cluster, whose instances differ from those of the first. */
function allowTwoChains(cluster: VirtualCluster): void {
  cluster.chain.get = () => undefined;
}

Deno.test("racing create requests produce one cluster, and a repeated one changes nothing (M4)", () => {
  const cluster = newCluster({ latencyMs: 50 });
  start(cluster, "ABC", ON_REQUEST);
  assertEquals([..."ABC"].map((name) => create(cluster, name)), ["created", "created", "created"]);
  choose(cluster, "A", "x");
  assertEquals([..."ABC"].map((name) => create(cluster, name)), ["created", "created", "created"]);
  cluster.run(5000);
  assertEquals([clusterIds(cluster).length, cluster.nodes.map(({ state }) => state.store.read(""))], [1, [
    "x",
    "x",
    "x",
  ]]);
});

Deno.test("a create request that was meant for a lost disk creates no cluster (M4)", () => {
  const cluster = newCluster();
  start(cluster, "ABC", ON_REQUEST);
  const { storageId } = cluster.node("A").membership.voter;
  create(cluster, "A");
  choose(cluster, "A", "x");
  for (const name of "ABC") cluster.wipe(name);
  start(cluster, "ABC", ON_REQUEST);
  assertStringIncludes(create(cluster, "A", storageId), "run `paxos create`");
  assertEquals(clusterIds(cluster), []);
});

Deno.test("a bootstrap that only one node has saved is completed after a restart of all nodes (M4)", () => {
  const cluster = createdOnlyByA();
  const created = clusterIds(cluster);
  for (const name of "ABC") cluster.crash(name);
  cluster.heal();
  start(cluster, "BC", ON_REQUEST);
  assertStringIncludes(create(cluster, "B"), "no answer from A");
  start(cluster, "A", ON_REQUEST);
  assertEquals([voters(cluster), clusterIds(cluster)], ["ABC", created]);
});

Deno.test("a bootstrap whose save is interrupted is repeated with the same cluster ID (M4)", () => {
  const cluster = newCluster({ wallMs: () => 1.8e12 });
  const options = { ...ON_REQUEST, startsAtClock: true };
  start(cluster, "ABC", options);
  cluster.saveFate = () => "hangs";
  cluster.request("A", {
    operation: "create",
    requestId: "lost",
    memory: cluster.node("A").membership.voter.storageId,
  });
  const unsaved = clusterIds(cluster);
  cluster.run(100);
  cluster.crash("A");
  cluster.saveFate = () => "done";
  start(cluster, "A", options);
  assertEquals(clusterIds(cluster), []);
  assertEquals([create(cluster, "B"), clusterIds(cluster)], ["created", unsaved]);
});

Deno.test("a member that loses its disk during the bootstrap is admitted by the other two (M4, M5)", () => {
  const cluster = createdOnlyByA();
  const created = clusterIds(cluster);
  cluster.wipe("C");
  start(cluster, "C", ON_REQUEST);
  assertStringIncludes(create(cluster, "B"), "no answer from A");
  cluster.heal();
  cluster.run(20_000);
  assertEquals([voters(cluster), clusterIds(cluster)], ["ABC", created]);
});

Deno.test("a bootstrap is repeated with another cluster ID if its only node loses its disk (M4)", () => {
  const cluster = createdOnlyByA();
  const lost = clusterIds(cluster)[0];
  allowTwoChains(cluster);
  cluster.wipe("A");
  cluster.heal();
  start(cluster, "A", ON_REQUEST);
  assertEquals(create(cluster, "B"), "created");
  choose(cluster, "A", "x");
  assertEquals(clusterIds(cluster).map((id) => id === lost), [false]);
});

Deno.test("a node bootstrapped alone by a delayed heartbeat chooses nothing, and reports it (M4, M13)", () => {
  const cluster = newCluster();
  allowTwoChains(cluster);
  start(cluster, "ABC", ON_REQUEST);
  const delayed = [..."BC"].map((name) => [name, cluster.node(name).membership.heartbeats.helloTo("A")] as const);
  cluster.wipe("C");
  start(cluster, "C", ON_REQUEST);
  cluster.isLost = (from, to, message) =>
    [from, to].includes("A") && !delayed.some(([, hello]) => message.type === "hello" && message.hello === hello);
  assertEquals(create(cluster, "B"), "created");
  for (const [name, hello] of delayed) cluster.send(name, "A", { type: "hello", instanceNumber: 0, hello });
  cluster.run(10);
  assertEquals(create(cluster, "A"), "created");
  cluster.heal();
  choose(cluster, "B", "x");
  assertEquals([write(cluster, "A", "y"), clusterIds(cluster).length], ["unknown", 2]);
  for (const name of "AB") assertStringIncludes(trouble(cluster, name, "separate_clusters"), "has the cluster ID");
  cluster.wipe("A");
  start(cluster, "A", ON_REQUEST);
  assertEquals([voters(cluster), cluster.node("A").state.store.read("")], ["ABC", "x"]);
});

Deno.test("a delayed heartbeat from before the bootstrap does not let two empty nodes create a second cluster (M4)", () => {
  const cluster = newCluster();
  start(cluster, "ABC", ON_REQUEST);
  const hello = cluster.node("B").membership.heartbeats.helloTo("A");
  cluster.isolate("C");
  assertEquals(create(cluster, "A"), "created");
  choose(cluster, "A", "x");
  cluster.run(1000);
  cluster.crash("B");
  cluster.wipe("A");
  cluster.heal();
  start(cluster, "A", ON_REQUEST);
  for (const name of "AC") cluster.send("B", name, { type: "hello", instanceNumber: 0, hello });
  cluster.run(100);
  for (const name of "AC") {
    assertEquals(cluster.node(name).membership.heartbeats.of("B")?.memory, hello.memory);
    create(cluster, name);
  }
  assertEquals(clusterIds(cluster), []);
});

Deno.test("an empty node creates no cluster if it sees every member empty, but at different times (M4)", () => {
  const cluster = newCluster({ nodes: [..."ABCDE"], founded: true });
  choose(cluster, "A", "x");
  cluster.wipe("E");
  // E and an empty member hear each other, but nothing from inside the cluster reaches E.
  cluster.isLost = (_from, to, { clusterId }) => to === "E" && clusterId !== undefined;
  cluster.start("E");
  for (const name of "ABCD") {
    cluster.wipe(name);
    cluster.start(name);
    assert(cluster.runUntil(() => cluster.node(name).membership.voter.hasVote, 1500), name);
  }
  assert([..."ABCD"].every((name) => cluster.node("E").membership.heartbeats.of(name)?.bootstrap !== undefined));
  assert(create(cluster, "E") !== "created");
  cluster.heal();
  cluster.run(20_000);
  assertEquals([voters(cluster), clusterIds(cluster), cluster.node("E").state.store.read("")], [
    "ABCDE",
    ["first"],
    "x",
  ]);
});

for (const waitForAll of [false, true]) {
  Deno.test(`a majority without its disks starts no empty cluster, with waitForAll ${waitForAll} (M4)`, () => {
    const cluster = newCluster();
    cluster.writeSiblingFiles();
    start(cluster, "ABC", { waitForAll });
    choose(cluster, "C", "Ann");
    cluster.run(1000);
    const created = clusterIds(cluster);
    cluster.crash("C");
    for (const name of "AB") cluster.wipe(name);
    start(cluster, "AB", { waitForAll });
    const read = cluster.get("A");
    assertEquals([write(cluster, "A", "Bob"), read.filter(({ result }) => result === "value")], ["unknown", []]);
    assertStringIncludes(create(cluster, "A"), "no answer from C");
    start(cluster, "C", { waitForAll });
    assertEquals([clusterIds(cluster), cluster.nodes.map(({ state }) => state.store.read(""))], [created, [
      "Ann",
      "Ann",
      "Ann",
    ]]);
    assertEquals(write(cluster, "A", "Bob"), "unknown");
  });
}

Deno.test("a late member that loses its disk cannot form a quorum with one that never saw it (M3, M4)", () => {
  const cluster = newCluster();
  cluster.writeSiblingFiles();
  start(cluster, "BC");
  choose(cluster, "C", "open");
  cluster.crash("C");
  start(cluster, "A");
  choose(cluster, "B", "Ann");
  cluster.crash("B");
  cluster.wipe("A");
  start(cluster, "AC");
  assertEquals([write(cluster, "C", "Bob"), cluster.node("A").membership.voter.status], ["unknown", "joining"]);
  start(cluster, "B");
  assertEquals([voters(cluster), putsOf(cluster.chain.get(2))[0]?.value], ["ABC", "Ann"]);
});

Deno.test("a state file from before the bootstrap is detected as an outdated copy (M10)", () => {
  const cluster = newCluster();
  cluster.writeSiblingFiles();
  const copy = cluster.disks.get("C")!;
  start(cluster, "ABC");
  const { storageId } = cluster.node("C").membership.voter;
  choose(cluster, "A", "x");
  cluster.wipe("C");
  cluster.disks.set("C", copy);
  cluster.start("C");
  assert(cluster.runUntil(() => voters(cluster) === "ABC"));
  assert(cluster.node("C").membership.voter.storageId !== storageId);
});

Deno.test("waitForAll delays neither a restart nor a readmission while a member is down", () => {
  const cluster = newCluster({ nodes: [..."ABCDE"], founded: true });
  for (const name of "AE") cluster.crash(name);
  cluster.wipe("B");
  start(cluster, "AB", { waitForAll: true });
  assertEquals(voters(cluster), "ABCD");
});
