import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import { decodeState, encodeState, type NodeState } from "../../../src/node/node_state.ts";
import type { NodeClass } from "../../../src/sim/world/host.ts";
import { recoveredState } from "../../../src/system/storage/recovery.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

const NAMES = ["A", "B", "C"];

function write(cluster: VirtualCluster, name: string, value: string): void {
  const isChosen = () => cluster.node(name).state.store.rows.get("")?.[1] === value;
  for (let tries = 0; tries < 10 && !isChosen(); tries++) {
    cluster.propose(cluster.masters[0] ?? name, value);
    cluster.runUntil(isChosen, 2000);
  }
  assert(isChosen(), `${value} was not chosen`);
}

/** Stops a node, and leaves it a state file with all keys. */
function stop(cluster: VirtualCluster, name: string): void {
  const file = cluster.exportState(name);
  cluster.wipe(name);
  cluster.disks.set(name, file);
}

/** Returns a stopped cluster, in which the named nodes have missed the last write. */
function stopped(nodeClass: NodeClass = FollowingNode, ...stale: string[]): VirtualCluster {
  const cluster = new VirtualCluster({ nodeClass, recalls: true });
  write(cluster, "B", "first");
  for (const name of stale) stop(cluster, name);
  write(cluster, "B", "last");
  cluster.run(3000);
  for (const name of NAMES) if (cluster.isUp(name)) stop(cluster, name);
  return cluster;
}

const encode = (state: NodeState, name: string) => encodeState(state, { name, cluster: "test" });
const saved = (cluster: VirtualCluster, name: string) =>
  decodeState(cluster.disks.get(name)!, { name, cluster: "test" });

function recover(cluster: VirtualCluster, name: string, { address = name, from = saved(cluster, name) } = {}): void {
  const member = { name, address, nowMs: 1.8e12 + 1000 * cluster.nowMs, random: () => cluster.random() };
  cluster.disks.set(name, encode(recoveredState(from, { ...member, replaced: [saved(cluster, name)] }), name));
  cluster.chain.clear();
  cluster.run(1000);
}

function join(cluster: VirtualCluster, name: string): void {
  cluster.wipe(name);
  cluster.retired.delete(name);
  cluster.start(name, { join: true });
  assert(cluster.runUntil(() => cluster.node(name).membership.voter.hasVote), `${name} was not admitted`);
}

const losses = (cluster: VirtualCluster, name: string) =>
  cluster.node(name).membership.voter.troubles.filter(({ code }) => code === "newer_copy");

for (const [mode, nodeClass] of [["without a master", FollowingNode], ["with a master", MasterNode]] as const) {
  Deno.test(`old nodes stop when they meet a recovered cluster, also after repeated recoveries, ${mode}`, () => {
    const cluster = stopped(nodeClass);
    for (let count = 0; count < 10; count++) recover(cluster, "A");
    for (const name of NAMES) cluster.start(name, { join: true });
    cluster.run(100);
    assertEquals([...cluster.retired.keys()], ["B", "C"]);
    assertStringIncludes(cluster.retired.get("B")!, "does not go beyond the recovered instance");
    assertEquals(losses(cluster, "A"), []);
    write(cluster, "A", "next");
  });

  Deno.test(`of two recovered clusters, the one made from the older state stops, ${mode}`, () => {
    const cluster = stopped(nodeClass, "A");
    for (const name of "BA") recover(cluster, name);
    for (const name of "AB") cluster.start(name, { join: true });
    cluster.run(10_000);
    assertEquals([...cluster.retired.keys()], ["A"]);
    assertStringIncludes(cluster.retired.get("A")!, "recovered twice");
  });
}

Deno.test("an old node with writes that the recovery lacks is reported on both sides until it joins (M19)", () => {
  const cluster = stopped(FollowingNode, "A");
  recover(cluster, "A");
  for (const name of "AB") cluster.start(name, { join: true });
  cluster.run(60_000);
  assertStringIncludes(cluster.retired.get("B")!, "the recovery may have lost writes");
  assertEquals(losses(cluster, "A").map(({ about }) => about), ["B"]);
  join(cluster, "B");
  assertEquals(losses(cluster, "A"), []);
});

Deno.test("old nodes also stop when they meet a later member of the recovered cluster, even after a restart", () => {
  const cluster = stopped();
  recover(cluster, "A");
  cluster.start("A");
  join(cluster, "B");
  write(cluster, "A", "next");
  for (const name of "AB") cluster.crash(name);
  for (const name of "BC") cluster.start(name, { join: true });
  cluster.run(100);
  assertEquals([...cluster.retired.keys()], ["C"]);
});

Deno.test("of two equal recovered clusters one stops, and one that has added members beats one with newer data", () => {
  const equal = stopped();
  for (const name of "AB") recover(equal, name);
  for (const name of "AB") equal.start(name, { join: true });
  equal.run(10_000);
  assertEquals([...equal.retired.keys()], ["B"]);

  const grown = stopped(FollowingNode, "A");
  for (const name of "AB") recover(grown, name);
  grown.start("A");
  join(grown, "C");
  grown.start("B");
  grown.run(10_000);
  assertEquals([...grown.retired.keys()], ["B"]);
  assertStringIncludes(grown.retired.get("B")!, "and the old instances from");
});

Deno.test("a second recovery from an old state file stops the nodes of the first recovered cluster", () => {
  const cluster = stopped();
  const from = saved(cluster, "A");
  recover(cluster, "A");
  cluster.start("A");
  for (const name of "BC") join(cluster, name);
  write(cluster, "A", "next");
  for (const name of NAMES) stop(cluster, name);
  recover(cluster, "A", { from });
  for (const name of NAMES) cluster.start(name, { join: true });
  cluster.run(10_000);
  assertEquals([...cluster.retired.keys()], ["B", "C"]);
  assertStringIncludes(cluster.retired.get("B")!, "may have lost writes");
});

Deno.test("a node recovered at another address stops no old node, even while its original is down (M19)", () => {
  const cluster = stopped();
  recover(cluster, "A", { address: "elsewhere" });
  cluster.start("A", { address: "elsewhere" });
  for (const name of "BC") cluster.start(name);
  cluster.run(30_000);
  assertEquals(cluster.retired.size, 0);
  write(cluster, "B", "next");
});

Deno.test("a node recovered at a configured but non-member address stops no old node, and reports that", () => {
  const cluster = stopped();
  recover(cluster, "A", { address: "retired" });
  cluster.start("A", { address: "retired" });
  cluster.start("B", { founders: new Map([["A", "retired"], ["B", "B"], ["C", "C"]]) });
  cluster.run(5000);
  assert(cluster.node("A").membership.voter.troubles.some(({ code }) => code === "replaced_cluster"));
  cluster.run(60_000);
  assertEquals(cluster.retired.size, 0);
});

Deno.test("a recovered node stops no old node while the original of its name is still running", () => {
  const cluster = new VirtualCluster();
  write(cluster, "A", "first");
  cluster.run(3000);
  const from = decodeState(cluster.exportState("A"), { name: "A", cluster: "test" });
  const state = recoveredState(from, { name: "A", address: "A", nowMs: 1.8e12 });
  cluster.startBeside("A", encode(state, "A"));
  cluster.run(30_000);
  assertEquals(cluster.retired.size, 0);
});
