import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import type { PeerMessage } from "../../../src/protocol/messages.ts";
import { assert, assertEquals } from "../../assert.ts";
import Counter from "../../support/counter.ts";
import { elect, runWatched, WINDOW_MS, withMaster } from "../../support/masters.ts";
import type { ClusterOptions, VirtualCluster } from "../../support/virtual_cluster.ts";

function idleCluster(options: ClusterOptions = {}): ReturnType<typeof withMaster> {
  const started = withMaster(options);
  started.cluster.run(2 * WINDOW_MS);
  return started;
}

function assertStaysMaster(cluster: VirtualCluster, master: string, ms = 10 * WINDOW_MS): void {
  assert(!cluster.runUntil(() => cluster.masters.join() !== master, ms), `the master changed at ${cluster.nowMs} ms`);
}

function assertComesToRest(cluster: VirtualCluster, master: string): void {
  cluster.run(WINDOW_MS);
  cluster.trace.length = 0;
  assertStaysMaster(cluster, master);
  assertEquals(cluster.trace.filter((line) => / saves | snapshot/.test(line)), []);
}

function restartAs(cluster: VirtualCluster, name: string, nodeClass: ClusterOptions["nodeClass"]): void {
  cluster.crash(name);
  Object.assign(cluster.options, { nodeClass });
  cluster.start(name);
}

const PASTS: Record<string, { options?: ClusterOptions; writes?: number; value?: string }> = {
  "after its election": {},
  "after many sessions": { writes: 600 },
  "after large values": { writes: 12, value: "x".repeat(50_000) },
  "with a custom machine": { options: { createMachine: () => new Counter() }, writes: 3 },
  "with one node": { options: { nodes: ["A"] } },
  "with five distant nodes": { options: { nodes: [..."ABCDE"], latencyMs: 30 } },
};

for (const [past, { options, writes = 0, value = "1" }] of Object.entries(PASTS)) {
  Deno.test(`an idle cluster keeps its master without saves or snapshots ${past} (L13)`, () => {
    const { cluster, master } = idleCluster(options);
    for (let i = 0; i < writes; i++) cluster.propose(master, value, { key: `k${i}` });
    assertComesToRest(cluster, master);
  });
}

Deno.test("a node without --master confirms extensions", () => {
  const { cluster, master, others } = idleCluster();
  restartAs(cluster, others[0]!, FollowingNode);
  assertComesToRest(cluster, master);
});

Deno.test("a master renews through the chain while a member is down, and rests when it is back", () => {
  const { cluster, master, others } = idleCluster();
  cluster.crash(others[0]!);
  assertStaysMaster(cluster, master);
  cluster.start(others[0]!);
  assertComesToRest(cluster, master);
});

Deno.test("a release that ignores extensions always knows the master", () => {
  class IgnoresExtensions extends MasterNode {
    override receive(from: string, message: PeerMessage): void {
      super.receive(from, message.type === "position_request" ? { type: message.type, poll: message.poll } : message);
    }
  }
  const { cluster, master, others: [old] } = idleCluster();
  restartAs(cluster, old!, IgnoresExtensions);
  cluster.run(100);
  assert(!cluster.runUntil(() => cluster.node(old!).otherMaster !== master, 10 * WINDOW_MS));
});

Deno.test("a member that has missed extensions cannot free a restarted one from the lease (L13)", () => {
  const { cluster, master, others: [missing, restarted] } = idleCluster();
  cluster.isolate(missing!);
  cluster.run(1.5 * WINDOW_MS);
  cluster.heal();
  cluster.isolate(master);
  restartAs(cluster, restarted!, MasterNode);
  runWatched(cluster, 3 * WINDOW_MS);
});

Deno.test("only a member's word ends the wait of a restarted node (L13)", () => {
  const { cluster, master, others: [name] } = idleCluster();
  restartAs(cluster, name!, MasterNode);
  const node = cluster.node(name!);
  const { instanceNumber, state } = node;
  const message = { type: "snapshot", instanceNumber, snapshot: state.save(), lease: "none", answers: null } as const;
  node.catchUp("D", message);
  assertEquals(node.leaseView(), "unknown");
  node.catchUp(master, message);
  assertEquals(node.leaseView(), "none");
});

Deno.test("repeated confirmations of an earlier poll extend nothing (L13)", () => {
  const { cluster, master } = idleCluster();
  const confirmations = new Map<string, PeerMessage>();
  cluster.isLost = (from, _to, message) => {
    if ("extended" in message) confirmations.set(from, message);
    return false;
  };
  cluster.run(WINDOW_MS);
  cluster.isLost = (from, to, message) => {
    if (from === master && "extension" in message) cluster.send(to, master, confirmations.get(to)!);
    return from === master;
  };
  cluster.run(WINDOW_MS);
  assert(!cluster.node(master).isMaster);
});

Deno.test("a write does not wait for an open poll", () => {
  const { cluster, master } = idleCluster();
  let isOpen = false;
  cluster.isLost = (_from, _to, message) => "extension" in message && (isOpen = true);
  assert(cluster.runUntil(() => isOpen));
  const answers = cluster.propose(master, "x");
  cluster.run(2);
  assertEquals(answers.map(({ result }) => result), ["proposed"]);
});

Deno.test("an idle master is replaced within one window and an election", () => {
  for (let seed = 1; seed <= 14; seed++) {
    const { cluster, master } = idleCluster({ seed });
    cluster.run(50 * seed);
    cluster.crash(master);
    elect(cluster, WINDOW_MS + 120);
  }
});

Deno.test("an idle master that receives nothing is replaced within two windows and an election", () => {
  for (let seed = 1; seed <= 14; seed++) {
    const { cluster, master } = idleCluster({ seed });
    cluster.run(50 * seed);
    cluster.isLost = (_from, to) => to === master;
    assert(cluster.runUntil(() => cluster.masters.some((name) => name !== master), 2 * WINDOW_MS + 120));
  }
});

// Storms have clients, so their masters are seldom idle.
Deno.test("an idle cluster never has two masters through cuts, restarts and late messages (L13)", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { cluster } = idleCluster({ seed });
    const anyNode = () => "ABC"[Math.floor(3 * cluster.random())]!;
    cluster.delayMs = () => cluster.random() * (cluster.random() < 0.02 ? 2 * WINDOW_MS : 20);
    for (let round = 0; round < 20; round++) {
      cluster.heal();
      if (cluster.random() < 0.5) cluster.isolate(anyNode());
      while (cluster.random() < 0.5) restartAs(cluster, anyNode(), MasterNode);
      runWatched(cluster, 2 * WINDOW_MS * cluster.random());
    }
  }
});
