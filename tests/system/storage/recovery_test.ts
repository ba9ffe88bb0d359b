import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import { decodeState, encodeState, type NodeState } from "../../../src/node/replica/node_state.ts";
import { ConfigurationError } from "../../../src/system/platform/errors.ts";
import { recoveredState } from "../../../src/system/storage/recovery.ts";
import { assert, assertEquals, assertNotEquals, assertThrows } from "../../assert.ts";
import Counter from "../../support/counter.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

const NOW_MS = Date.UTC(2027, 0);

const stateOf = (cluster: VirtualCluster, name: string): NodeState =>
  decodeState(cluster.disks.get(name)!, { name, cluster: "test" });

/** Stops all nodes, and starts only this one from its recovered state. */
function recover(cluster: VirtualCluster, name: string): void {
  for (const node of cluster.nodes) cluster.crash(node.name);
  const state = recoveredState(stateOf(cluster, name), {
    name,
    address: name,
    nowMs: NOW_MS,
    random: () => cluster.random(),
  });
  cluster.disks.set(name, encodeState(state, { name, cluster: "test" }));
  cluster.heal();
  cluster.start(name, { join: true });
}

function read(cluster: VirtualCluster, name: string): string | null {
  const answers = cluster.get(name);
  cluster.runUntil(() => answers.length > 0, 5000);
  const [answer] = answers;
  assert(answer?.result === "value");
  return answer.value;
}

for (const version of [1, 2, 3]) {
  Deno.test(`a custom state machine of protocol version ${version} is recovered, and empty nodes join it`, () => {
    const cluster = new VirtualCluster({
      logsChanges: false,
      version,
      nodeClass: FollowingNode,
      createMachine: () => new Counter(),
    });
    cluster.propose("A", "5");
    cluster.run(100);
    const old = stateOf(cluster, "A");
    recover(cluster, "A");
    for (const name of "BC") cluster.wipe(name);
    for (const name of "BC") cluster.start(name, { join: true });
    assert(cluster.runUntil(() => cluster.nodes.every(({ voter }) => voter.hasVote), 10_000));
    cluster.crash("A");
    assertEquals(read(cluster, "B"), "5");
    assert(cluster.node("B").instanceNumber > old.instanceNumber + 1_000_000);
    assertNotEquals(cluster.node("B").state.clusterId, old.snapshot.clusterId);
  });
}

Deno.test("a write that the survivor has accepted but not learned is kept, and applied once", () => {
  const cluster = new VirtualCluster({ logsChanges: false, nodeClass: MasterNode, createMachine: () => new Counter() });
  cluster.run(1000);
  const survivor = cluster.masters[0] === "A" ? "B" : "A";
  const answers = cluster.propose(cluster.masters[0]!, "5");
  cluster.runUntil(() => answers.length > 0);
  assert(stateOf(cluster, survivor).acceptor.acceptedValue !== null);
  recover(cluster, survivor);
  cluster.run(1000);
  assertEquals(read(cluster, survivor), "5");
});

Deno.test("old nodes that return with their disks neither vote in a recovered cluster nor overwrite it", () => {
  const cluster = new VirtualCluster({ logsChanges: false });
  cluster.propose("A", "old");
  cluster.run(100);
  recover(cluster, "A");
  for (const name of "BC") cluster.start(name, { join: true });
  cluster.propose("B", "of the old cluster");
  cluster.run(10_000);
  assertEquals([read(cluster, "A"), cluster.node("A").state.members.names], ["old", ["A"]]);
});

Deno.test("recovery refuses a clock that would exhaust the instance numbers", () => {
  const state = stateOf(new VirtualCluster({ logsChanges: false }), "A");
  assertThrows(
    () => recoveredState(state, { name: "A", address: "A", nowMs: Date.UTC(2200, 0) }),
    ConfigurationError,
    "clock",
  );
});

Deno.test("a recovered key keeps its lease for a full ttl, and then expires", () => {
  const cluster = new VirtualCluster({ logsChanges: false, nodeClass: FollowingNode });
  const steps = [{ op: "grant", lease: "l", ttlMs: 5000 }, { op: "set", key: "", value: "held", lease: "l" }] as const;
  cluster.propose("A", null, { steps });
  cluster.run(3000);
  recover(cluster, "A");
  cluster.run(4900);
  assertEquals(read(cluster, "A"), "held");
  cluster.run(3000);
  assertEquals(read(cluster, "A"), null);
});

Deno.test("the last vote keeps the shortage for which its commands were refused", () => {
  const state = stateOf(new VirtualCluster({ logsChanges: false }), "A");
  const acceptedValue = { updates: [], shortage: { result: "no room", maxBytes: 0, maxLeaseBytes: 0 } };
  const survivor = { ...state, acceptor: { ...state.acceptor, acceptedValue } };
  const { acceptor } = recoveredState(survivor, { name: "A", address: "A", nowMs: NOW_MS });
  assertEquals(acceptor.acceptedValue, acceptedValue);
});
