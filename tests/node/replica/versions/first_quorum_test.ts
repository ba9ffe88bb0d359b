// A new cluster does not wait for initial members that have not started.
import { FollowingNode, MasterNode } from "../../../../src/mod.ts";
import { understands } from "../../../../src/sim/world/protocol_v1.ts";
import { DEFAULT_QUOTA_BYTES } from "../../../../src/node/state/limits.ts";
import { NEWEST_VERSION } from "../../../../src/node/state/rules.ts";
import { Values } from "../../../../src/node/state/values.ts";
import { assert, assertEquals } from "../../../assert.ts";
import { type ClusterOptions, VirtualCluster } from "../../../support/virtual_cluster.ts";

const newCluster = (options: ClusterOptions = {}) => new VirtualCluster({ founded: false, recalls: true, ...options });

function twoOfThree(options: ClusterOptions = {}) {
  const cluster = newCluster(options);
  for (const name of "AB") cluster.start(name);
  cluster.run(10_000);
  return cluster;
}

function startOld(cluster: VirtualCluster, name: string, newestVersion: number) {
  cluster.isLost = (from, to, message) =>
    newestVersion === 1 && [from, to].includes(name) && !understands("first", message);
  cluster.start(name, { newestVersion, recalls: newestVersion > 1, logsChanges: false });
}

function write(cluster: VirtualCluster, value: string) {
  const answers = cluster.propose(cluster.masters[0] ?? "A", value);
  assert(cluster.runUntil(() => answers.length > 0));
  assertEquals(Object(answers[0]).outcome, "chosen");
}

const troublesAt = (cluster: VirtualCluster, name: string) =>
  cluster.node(name).upgrade.troubles.map(({ code, about }) => `${code} ${about}`);

for (const nodeClass of [FollowingNode, MasterNode]) {
  Deno.test(`${nodeClass.name}: the first entry has the newest version and the quota, despite lost heartbeats (M11)`, () => {
    for (let seed = 1; seed <= 20; seed++) {
      const cluster = newCluster({ nodeClass, seed });
      cluster.isLost = (_from, _to, message) => "hello" in message && cluster.random() < 0.7;
      for (const name of seed % 2 ? "AB" : "ABC") cluster.start(name);
      assert(cluster.runUntil(() => cluster.chain.has(0)));
      const { version, quota } = cluster.chain.get(0)!;
      assertEquals([version, quota], [NEWEST_VERSION, DEFAULT_QUOTA_BYTES], `seed ${seed}`);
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

Deno.test("with a subclass of Values, two of three nodes have a store without a quota, and the third joins", () => {
  class Upper extends Values {
    override read(key: string) {
      return super.read(key)?.toUpperCase() ?? null;
    }
  }
  const cluster = twoOfThree({ createMachine: () => new Upper() });
  const { store, quota } = cluster.node("A").state;
  assertEquals([store !== null, quota], [true, undefined]);
  write(cluster, "x");
  cluster.start("C");
  assert(cluster.runUntil(() => cluster.node("C").voter.isMember));
  assertEquals(cluster.node("C").state.read(""), "X");
});

for (const version of [1, 2, 3]) {
  Deno.test(`a node of protocol version ${version} that takes part in the bootstrap holds the cluster there (M11)`, () => {
    for (const others of ["A", "AB"]) {
      const cluster = newCluster();
      startOld(cluster, "C", version);
      for (const name of others) cluster.start(name);
      cluster.run(20_000);
      write(cluster, "x");
      assertEquals([cluster.node("A").state.version, cluster.node("C").voter.isMember], [version, true]);
      assertEquals(troublesAt(cluster, "A"), []);
    }
  });

  Deno.test(`a late node of protocol version ${version} is reported once, and joins after its upgrade (M11)`, () => {
    const cluster = twoOfThree();
    startOld(cluster, "C", version);
    assert(!cluster.runUntil(() => cluster.node("C").voter.hasVote, 200_000));
    assertEquals(troublesAt(cluster, "A"), ["outdated_release C"]);
    assertEquals(cluster.trace.filter((line) => / A .*upgrade node C/.test(line)).length, 1);
    cluster.crash("C");
    cluster.heal();
    cluster.start("C");
    assert(cluster.runUntil(() => cluster.node("C").voter.isMember));
    assertEquals(troublesAt(cluster, "A"), []);
  });
}

Deno.test("a current node that loses its heartbeats and snapshots is not reported as outdated", () => {
  const cluster = twoOfThree();
  cluster.isLost = (from, to, message) => [from, to].includes("C") && ("hello" in message || "snapshot" in message);
  cluster.start("C");
  assert(!cluster.runUntil(() => troublesAt(cluster, "A").length > 0, 30_000));
});

Deno.test("a node that has heard no majority assumes nothing about its peers' releases (M11)", () => {
  const cluster = newCluster();
  cluster.start("A");
  cluster.run(10_000);
  assertEquals(cluster.node("A").upgrade.lacking(NEWEST_VERSION), ["B", "C"]);
});

Deno.test("an existing cluster is upgraded without the initial member that has never started (M11)", () => {
  const cluster = twoOfThree({ newestVersion: 1 });
  for (const name of "AB") {
    assertEquals(cluster.node("A").state.version, 1);
    cluster.crash(name);
    cluster.start(name, { newestVersion: NEWEST_VERSION });
    cluster.run(10_000);
  }
  assertEquals(cluster.nodes.map(({ state }) => state.quota), [DEFAULT_QUOTA_BYTES, DEFAULT_QUOTA_BYTES]);
});

Deno.test("an old node whose admission was queued before the upgrade gets no seat (M11)", () => {
  const cluster = newCluster();
  // Only B hears C, and only A's proposals arrive.
  cluster.cut("A", "C");
  startOld(cluster, "C", 3);
  cluster.isLost = (from, _to, message) => message.type === "prepare" && from !== "A" && message.instanceNumber === 0;
  for (const name of "BA") cluster.start(name);
  cluster.run(30_000);
  const { version, members } = cluster.node("B").state;
  assertEquals([version, members.seatOf("C")], [NEWEST_VERSION, "open"]);
});

Deno.test("an old node that cannot complete an accepted first entry is reported", () => {
  for (const version of [1, 3]) {
    const cluster = newCluster();
    cluster.isLost = (_from, _to, { type }) => type === "accept";
    for (const name of "AB") cluster.start(name);
    assert(cluster.runUntil(() => cluster.node("A").paxos.acceptor.acceptedValue !== null));
    cluster.crash("B");
    startOld(cluster, "C", version);
    cluster.run(20_000);
    assertEquals(troublesAt(cluster, "A"), ["outdated_release C"]);
  }
});

Deno.test("a peer that answers both probes, as 0.4 does, is not taken for 0.1", () => {
  const cluster = twoOfThree();
  cluster.isLost = (from, to, message) => [from, to].includes("C") && ("hello" in message || "snapshot" in message);
  cluster.start("C", { newestVersion: 1 });
  assert(!cluster.runUntil(() => troublesAt(cluster, "A").length > 0, 30_000));
});
