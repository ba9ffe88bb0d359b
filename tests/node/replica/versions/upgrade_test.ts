import { NEWEST_VERSION } from "../../../../src/node/state/rules.ts";
import { bootstrappedStates } from "../../../../src/sim/world/bootstrap.ts";
import { VirtualCluster } from "../../../support/virtual_cluster.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../assert.ts";

/**
 * Three nodes at protocol version 1. Those in `old` imitate the old program: they neither send nor receive heartbeats.
 */
function upgrading(...old: string[]): VirtualCluster {
  const cluster = new VirtualCluster({ logsChanges: false, version: 1 });
  cluster.isLost = (from, to, message) => "hello" in message && (old.includes(from) || old.includes(to));
  // Restart, to discard the heartbeats sent so far.
  for (const name of cluster.founders.keys()) cluster.crash(name);
  cluster.run(10);
  for (const name of cluster.founders.keys()) cluster.start(name);
  return cluster;
}

const formats = (cluster: VirtualCluster) => [...cluster.disks].map(([, text]) => JSON.parse(text).format);

Deno.test("the next update carries the protocol upgrade once all members support it (M11)", () => {
  const cluster = upgrading();
  cluster.run(100);
  assertEquals(cluster.node("A").upgrade.report, { version: 1, next: 2, lacking: [] });
  cluster.propose("A", "x");
  cluster.run(100);
  assertEquals(cluster.chain.get(1)?.version, NEWEST_VERSION);
  assertEquals(cluster.nodes.map(({ state }) => state.version), Array(3).fill(NEWEST_VERSION));
  cluster.propose("B", "y");
  cluster.run(100);
  assertEquals(cluster.chain.get(2)?.version, undefined);
  assertEquals(formats(cluster), [5, 5, 5]);
});

Deno.test("an idle cluster upgrades its protocol version", () => {
  const cluster = upgrading();
  cluster.run(5_000);
  assertEquals(cluster.nodes.map(({ state }) => state.version), Array(3).fill(NEWEST_VERSION));
  assert(cluster.chain.size <= 3, `${cluster.chain.size} instances`);
});

Deno.test("the state size limit grows tenfold when the last member supports protocol version 2", () => {
  const cluster = upgrading("C");
  const told = (key: string, length: number) => {
    const answers = cluster.propose("A", "x".repeat(length), { key });
    cluster.run(100);
    return JSON.stringify(answers);
  };
  assertStringIncludes(told("a", 40_000), "The limit becomes 300000 when all members");
  assertStringIncludes(told("a", 20_000), '"chosen"');
  assertStringIncludes(told("b", 20_000), "and 30000 is the limit");
  cluster.heal();
  cluster.run(10_000);
  assertStringIncludes(told("a", 299_900), '"chosen"');
  assertStringIncludes(told("b", 100), "and 300000 is the limit");
});

Deno.test("state files keep format 2 while a member supports only protocol version 1", () => {
  const cluster = upgrading("C");
  cluster.propose("A", "x");
  cluster.run(20_000);
  cluster.propose("C", "y");
  cluster.run(1_000);
  assertEquals(cluster.node("A").upgrade.report, { version: 1, next: 2, lacking: ["C"] });
  assertEquals([...cluster.chain.values()].map((entry) => "version" in entry), [false, false]);
  assertEquals(formats(cluster), [2, 2, 2]);
  assert([...cluster.disks].every(([, text]) => !text.includes("version")));
});

Deno.test("a member that is down blocks the protocol upgrade until it is removed", () => {
  const cluster = upgrading("C");
  cluster.crash("C");
  const { memory } = cluster.node("A").state.members.find("C")!;
  cluster.run(10_000);
  assertEquals(cluster.node("A").state.version, 1);
  cluster.request("A", { operation: "remove", requestId: "r", member: "C", memory, timeoutMs: 5000 });
  cluster.run(10_000);
  assertEquals(cluster.nodes.map(({ state }) => state.version), [NEWEST_VERSION, NEWEST_VERSION]);
});

Deno.test("a protocol version 1 node is not admitted after the upgrade", () => {
  const cluster = upgrading();
  cluster.run(5_000);
  cluster.isLost = (from, to, message) => "hello" in message && (from === "C" || to === "C");
  cluster.wipe("C");
  cluster.run(10_000);
  const before = cluster.node("A").state.members.find("C")!.memory;
  cluster.start("C");
  cluster.run(10_000);
  assertEquals(cluster.node("A").state.members.find("C")!.memory, before);
  cluster.isLost = () => false;
  cluster.crash("C");
  cluster.start("C");
  cluster.run(2_000);
  assertEquals(cluster.node("A").state.members.find("C")!.memory, cluster.node("C").voter.storageId);
});

Deno.test("a node ignores a chain with an unsupported protocol version, and reports what to install (M11)", () => {
  const cluster = new VirtualCluster();
  const node = cluster.node("A");
  const { snapshot } = bootstrappedStates(["A", "B", "C"]).get("A")!;
  const version = NEWEST_VERSION + 1;
  cluster.send("B", "A", {
    type: "snapshot",
    instanceNumber: 9,
    snapshot: { ...snapshot, version },
    lease: "none",
    answers: null,
  });
  const proposalId = { number: 9, node: "B" };
  cluster.send("B", "A", { type: "accept", instanceNumber: 1, proposalId, value: { version } });
  cluster.run(10);
  assertEquals([node.instanceNumber, node.paxos.acceptor.acceptedId], [1, null]);
  assert(node.upgrade.troubles[0]?.text.includes("install the program of the other nodes"));
});
