// Configuration files that name different initial members.
import { Storm } from "../../../../src/sim/storms/storm.ts";
import { listOf } from "../../../../src/sim/world/cluster.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../assert.ts";
import { longTest } from "../../../permissions.ts";
import { VirtualCluster } from "../../../support/virtual_cluster.ts";

const FIVE = ["A", "B", "C", "D", "E"];
const THREE = { founders: listOf(["A", "B", "C"]) };

function choose(cluster: VirtualCluster, name: string, value: string): void {
  const told = cluster.propose(name, value);
  assert(cluster.runUntil(() => told.length > 0, 10_000), `${name} gives no answer`);
  assertEquals(told[0]?.result === "proposed" && told[0].outcome, "chosen");
}

/** What a node says about a peer that does not belong to its cluster. */
function diagnosticAbout(cluster: VirtualCluster, name: string, about: string): string {
  const { troubles } = cluster.node(name).voter;
  return troubles.find((trouble) => trouble.kind === "other_configuration" && trouble.about === about)?.text ?? "";
}

function valueAt(cluster: VirtualCluster, name: string): string | null {
  return cluster.node(name).state.read("");
}

/** C, D and E bootstrap a cluster. A and B are partitioned from them, and their own bootstrap stalls. */
function withStalledBootstrap(): VirtualCluster {
  const cluster = new VirtualCluster({ nodes: FIVE, founded: false });
  cluster.isLost = (from, to, { type }) =>
    "AB".includes(from) !== "AB".includes(to) || ("AB".includes(to) && type === "accept");
  for (const name of FIVE) cluster.start(name, "AB".includes(name) ? THREE : {});
  cluster.run(5000);
  return cluster;
}

Deno.test("bootstrap waits until the lists of initial members match, and reports both lists (M12)", () => {
  const cluster = new VirtualCluster({ nodes: FIVE, founded: false });
  for (const name of FIVE) cluster.start(name, "AB".includes(name) ? THREE : {});
  cluster.run(20_000);
  assertEquals(cluster.chain.size, 0);
  for (const [name, about] of [["A", "D"], ["D", "A"]] as const) {
    const text = diagnosticAbout(cluster, name, about);
    assertStringIncludes(text, `node ${about} is configured to found a cluster of A, B, C`);
    assertStringIncludes(text, `node ${name} a cluster of A, B, C`);
  }
  for (const name of ["A", "B"]) {
    cluster.crash(name);
    cluster.start(name);
  }
  choose(cluster, "A", "x");
  assertEquals(cluster.node("A").state.members.names, FIVE);
});

Deno.test("a joining node may be configured with different initial members (M12)", () => {
  const cluster = new VirtualCluster({ nodes: ["A", "B", "C"], founded: false });
  cluster.start("D", { join: true, founders: listOf(["A", "B", "C", "D"]) });
  for (const name of ["A", "B", "C"]) cluster.start(name);
  choose(cluster, "A", "x");
  assert(cluster.runUntil(() => cluster.node("D").voter.isMember, 5000));
});

Deno.test("separately bootstrapped clusters never merge, and report each other (M12)", () => {
  const cluster = new VirtualCluster({ nodes: FIVE, founded: false });
  // Two different chains are expected here.
  cluster.chain.get = () => undefined;
  for (const name of ["A", "B"]) cluster.start(name, THREE);
  choose(cluster, "A", "x");
  cluster.run(5000);
  cluster.crash("A");
  cluster.crash("B");
  for (const name of ["C", "D", "E"]) cluster.start(name);
  choose(cluster, "D", "y");
  cluster.run(5000);
  for (const name of ["A", "B"]) cluster.start(name, THREE);
  for (const value of ["1", "2", "3"]) {
    cluster.run(5000);
    choose(cluster, "E", value);
  }
  assertEquals(["A", "B"].map((name) => valueAt(cluster, name)), ["x", "x"]);
  for (const value of ["4", "5", "6"]) choose(cluster, "B", value);
  assertEquals(["A", "B", "C", "D", "E"].map((name) => valueAt(cluster, name)), ["6", "6", "3", "3", "3"]);
  cluster.run(5000);
  for (const [name, about] of [["A", "D"], ["D", "A"]] as const) {
    assertStringIncludes(diagnosticAbout(cluster, name, about), "they were bootstrapped separately");
  }
});

Deno.test("the configured nodes may change after bootstrap (M12)", () => {
  const cluster = new VirtualCluster({ founded: false });
  for (const name of ["A", "B", "C"]) cluster.start(name);
  choose(cluster, "A", "x");
  cluster.crash("C");
  cluster.start("C", { founders: listOf(["B", "C", "F"]) });
  choose(cluster, "C", "y");
  assertEquals(diagnosticAbout(cluster, "A", "C") + diagnosticAbout(cluster, "C", "A"), "");
});

longTest("separately bootstrapped clusters stay apart in storms", () => {
  let apart = 0;
  for (let seed = 0; seed < 40; seed++) {
    const storm = new Storm({ seed, forks: [] }, { nodes: 5, stormMs: 4000, faults: ["files"] });
    assertEquals(storm.run().violation, null, `seed ${seed}`);
    if (storm.world.options.apart?.founded.size === 2) apart++;
  }
  assert(apart > 0);
});

Deno.test("a node that switches clusters leaks no state into the one it left (M12)", () => {
  const cluster = new VirtualCluster({ nodes: FIVE, founded: false });
  cluster.chain.get = () => undefined;
  // C asks A and B for its seat, and never hears that it has got it.
  cluster.isLost = (_from, to, message) => to === "C" && "instanceNumber" in message && message.type !== "sync";
  for (const name of ["A", "B", "C"]) cluster.start(name, THREE);
  choose(cluster, "A", "x");
  assert(cluster.runUntil(() => cluster.node("A").state.members.seatOf("C") === cluster.node("C").voter.storageId));

  cluster.isLost = (from, to) => "AB".includes(from) !== "AB".includes(to);
  cluster.crash("C");
  for (const name of ["C", "D", "E"]) cluster.start(name);
  for (const value of ["1", "2", "3", "4"]) choose(cluster, "C", value);

  // Without C's heartbeats, A and B still treat it as their member.
  cluster.isLost = (_from, _to, message) => "hello" in message;
  cluster.crash("C");
  cluster.start("C");
  choose(cluster, "C", "y");
  cluster.run(10_000);
  assertEquals(FIVE.map((name) => valueAt(cluster, name)), ["x", "x", "y", "y", "y"]);
});

Deno.test("a bootstrap vote does not count after the configured initial members change (M12)", () => {
  const cluster = new VirtualCluster({ nodes: FIVE, founded: false });
  cluster.isLost = (_from, _to, { type }) => type === "accepted";
  for (const name of ["A", "B"]) cluster.start(name, THREE);
  assert(cluster.runUntil(() => cluster.node("A").paxos.acceptor.acceptedId !== null));
  for (const name of ["A", "B"]) cluster.crash(name);
  cluster.heal();
  for (const name of ["A", "D"]) cluster.start(name);
  cluster.run(3000);
  assertEquals(cluster.node("A").state.members.names, ["A", "B", "C"]);
  assertStringIncludes(diagnosticAbout(cluster, "A", "D"), "before its file was changed");

  for (const name of ["C", "E"]) cluster.start(name);
  choose(cluster, "D", "y");
  assert(cluster.runUntil(() => cluster.node("A").voter.isMember && valueAt(cluster, "A") === "y", 10_000));
});

Deno.test("a node that abandons a bootstrap does not admit its former peers to its new cluster (M12)", () => {
  const cluster = withStalledBootstrap();
  cluster.crash("A");
  cluster.heal();
  assert(cluster.runUntil(() => cluster.node("B").voter.isMember, 20_000));
  choose(cluster, "B", "x");
  assertEquals(cluster.node("B").state.members.seatOf("A"), "open");
});

Deno.test("bootstrapping nodes serve no reads before their first decision (M12)", () => {
  const cluster = new VirtualCluster({ nodes: FIVE, founded: false });
  cluster.isLost = (from, to, { type }) =>
    "AB".includes(from) !== "AB".includes(to) || (!"AB".includes(to) && type === "prepare");
  for (const name of FIVE) cluster.start(name, "AB".includes(name) ? THREE : {});
  cluster.run(3000);
  choose(cluster, "A", "x");
  const told = cluster.get("C");
  cluster.run(100);
  assertEquals(told, []);
  cluster.isLost = (from, to, { type }) => !"AB".includes(from) && !"AB".includes(to) && type === "prepare";
  assert(cluster.runUntil(() => told.length > 0, 4000));
  assertEquals(Object(told[0]).value, "x");
});

Deno.test("a node that abandons a bootstrap is not admitted under its former storage ID (M12)", () => {
  const cluster = new VirtualCluster({ nodes: FIVE, founded: false });
  for (const name of "CDE") cluster.start(name);
  choose(cluster, "C", "y");
  cluster.start("A", THREE);
  const former = cluster.node("A").voter.storageId;
  cluster.isLost = (from, _to, message) =>
    from === "A" && ("hello" in message || (message.type === "join" && message.memory !== former));
  cluster.run(3000);
  assertEquals([valueAt(cluster, "A"), cluster.node("C").state.members.seatOf("A")], ["y", "open"]);
  cluster.heal();
  assert(cluster.runUntil(() => cluster.node("A").voter.isMember, 10_000));
});

Deno.test("a node whose initial members have changed asks only verified peers for votes or a seat (M12)", () => {
  const cluster = new VirtualCluster({ nodes: FIVE, founded: false });
  cluster.start("A", THREE);
  cluster.run(1000);
  cluster.crash("A");
  // Nobody hears B, which still bootstraps the former cluster, and so has no cluster ID to check A's messages against.
  const asked = new Set<string>();
  cluster.isLost = (from, to, message) => {
    const isProposal = "proposalId" in message && message.proposalId.node !== to;
    const wantsSeat = message.type === "join" && message.instead !== null;
    if (from === "A" && message.clusterId === undefined && (isProposal || wantsSeat)) asked.add(to);
    return from === "B" || (from !== "A" && message.type === "prepare" && message.clusterId === undefined);
  };
  cluster.start("B", THREE);
  for (const name of "ADE") cluster.start(name);
  choose(cluster, "A", "x");
  assertEquals([...asked].sort(), ["D", "E"]);
});
