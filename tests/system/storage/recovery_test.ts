import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import { collection, machine } from "../../../src/machine/machine.ts";
import { decodeState, encodeState, type NodeState } from "../../../src/node/node_state.ts";
import { ConfigurationError } from "../../../src/system/platform/errors.ts";
import { recoveredState } from "../../../src/system/storage/recovery.ts";
import { settled } from "./legacy/settled.ts";
import { assert, assertEquals, assertNotEquals, assertThrows } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

const NOW_MS = Date.UTC(2027, 0);

const Sum = machine({
  name: "sum",
  collections: { sums: collection<string, number>() },
  commands: { add: ({ sums }, amount: number) => sums.set("all", (sums.get("all") ?? 0) + amount) },
});
const SUM_KEY = "_machine/sums/all";

const stateOf = (cluster: VirtualCluster, name: string): NodeState =>
  decodeState(cluster.disks.get(name)!, { name, cluster: "test" });

/** Stops all nodes, and starts only this one from its recovered state. */
function recover(cluster: VirtualCluster, name: string): void {
  for (const node of cluster.nodes) cluster.crash(node.name);
  const state = recoveredState(settled(stateOf(cluster, name)), {
    name,
    address: name,
    nowMs: NOW_MS,
    random: () => cluster.random(),
  });
  cluster.disks.set(name, encodeState(state, { name, cluster: "test" }));
  cluster.heal();
  cluster.start(name, { join: true });
}

function read(cluster: VirtualCluster, name: string, key = ""): string | null {
  const answers = cluster.get(name, { key });
  cluster.runUntil(() => answers.length > 0, 5000);
  const [answer] = answers;
  assert(answer?.result === "value");
  return answer.value;
}

Deno.test("a state machine is recovered, and empty nodes join it", () => {
  const cluster = new VirtualCluster({ logsChanges: false, nodeClass: FollowingNode, createMachine: () => new Sum() });
  cluster.run(1000);
  cluster.propose("A", '["add",5]');
  cluster.run(100);
  const old = stateOf(cluster, "A");
  recover(cluster, "A");
  for (const name of "BC") cluster.wipe(name);
  for (const name of "BC") cluster.start(name, { join: true });
  assert(cluster.runUntil(() => cluster.nodes.every(({ membership: { voter } }) => voter.hasVote), 10_000));
  cluster.crash("A");
  assertEquals(read(cluster, "B", SUM_KEY), "5");
  assert(cluster.node("B").instanceNumber > old.instanceNumber + 1_000_000);
  assertNotEquals(cluster.node("B").state.clusterId, old.snapshot.clusterId);
});

Deno.test("a write that the survivor has accepted but not learned is kept, and applied once", () => {
  const cluster = new VirtualCluster({ logsChanges: false, nodeClass: MasterNode, createMachine: () => new Sum() });
  cluster.run(3000);
  const survivor = cluster.masters[0] === "A" ? "B" : "A";
  const answers = cluster.propose(cluster.masters[0]!, '["add",5]');
  cluster.runUntil(() => answers.length > 0);
  const voter = [survivor, ..."ABC"].find((name) => stateOf(cluster, name).acceptor.acceptedValue?.operations)!;
  recover(cluster, voter);
  cluster.run(1000);
  assertEquals(read(cluster, voter, SUM_KEY), "5");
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
