import { FollowingNode, MasterNode } from "../../../../src/mod.ts";
import type { PeerMessage } from "../../../../src/protocol/messages.ts";
import { assert, assertEquals } from "../../../assert.ts";
import { sampledTest } from "../../../permissions.ts";
import { elect, runWatched, WINDOW_MS, withMaster } from "../../../support/masters.ts";
import type { ClusterOptions, VirtualCluster } from "../../../support/virtual_cluster.ts";
import { ADD_ONE, Tally } from "../../tally.ts";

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
  "with a state machine": { options: { createMachine: () => new Tally() }, writes: 3, value: ADD_ONE },
  "with one node": { options: { nodes: ["A"] } },
  "with five distant nodes": { options: { nodes: [..."ABCDE"], latencyMs: 30 } },
};

for (const [past, { options, writes = 0, value = "1" }] of Object.entries(PASTS)) {
  Deno.test(`an idle cluster keeps its master without saves or snapshots ${past} (L13)`, () => {
    const { cluster, master } = idleCluster(options);
    for (let i = 0; i < writes; i++) cluster.propose(master, value, value === ADD_ONE ? {} : { key: `k${i}` });
    assertComesToRest(cluster, master);
  });
}

Deno.test("a node without --master confirms extensions", () => {
  const { cluster, master, others } = idleCluster();
  restartAs(cluster, others[0]!, FollowingNode);
  assertComesToRest(cluster, master);
});

Deno.test("a master renews through log entries while a member is down, and stops writing when it is back", () => {
  const { cluster, master, others } = idleCluster();
  cluster.crash(others[0]!);
  assertStaysMaster(cluster, master);
  cluster.start(others[0]!);
  assertComesToRest(cluster, master);
});

Deno.test("a member that missed lease extensions cannot make a restarted one ignore the lease (L13)", () => {
  const { cluster, master, others: [missing, restarted] } = idleCluster();
  cluster.isolate(missing!);
  cluster.run(1.5 * WINDOW_MS);
  cluster.heal();
  cluster.isolate(master);
  restartAs(cluster, restarted!, MasterNode);
  runWatched(cluster, 3 * WINDOW_MS);
});

for (const skipped of [0, 1]) {
  Deno.test(`a restarted node that skips ${skipped} instances trusts only a voter's view of the lease (L13)`, () => {
    const { cluster, master, others: [name] } = idleCluster();
    cluster.crash(name!);
    if (skipped > 0) cluster.propose(master, "x");
    cluster.run(10);
    cluster.start(name!);
    const node = cluster.node(name!);
    const { instanceNumber, state } = cluster.node(master);
    const message = { type: "snapshot", instanceNumber, snapshot: state.save(), lease: "none", answers: null } as const;
    node.catchUp(master, message);
    assertEquals(node.instanceNumber, instanceNumber);
    assertEquals(node.leaseView(), "unknown");
    node.catchUp(master, { ...message, hasVote: true });
    assertEquals(node.leaseView(), "none");
  });
}

Deno.test("an admission after an extension renews the lease (L13)", () => {
  for (let ms = 0; ms < WINDOW_MS / 3; ms += 50) {
    const { cluster } = idleCluster();
    cluster.run(ms);
    const renews: boolean[] = [];
    cluster.isLost = (_from, _to, message) => {
      if (message.type === "accept" && message.value.members) renews.push(message.value.lease !== undefined);
      return false;
    };
    cluster.start("D", { join: true });
    cluster.runUntil(() => renews.length > 0);
    assertEquals(renews[0], true);
  }
});

Deno.test("an idle master saves once a minute, which would reveal a failed disk", () => {
  const { cluster, master } = idleCluster();
  const before = cluster.node(master).instanceNumber;
  cluster.run(125_000);
  assertEquals(cluster.node(master).instanceNumber, before + 2);
});

sampledTest("an idle master keeps its lease in a latency spike", (scale) => {
  for (const delayMs of scale([290], [60, 150, 220, 290])) {
    for (let ms = 0; ms < WINDOW_MS / 3; ms += 50) {
      const { cluster, master } = idleCluster();
      cluster.run(ms);
      const untilMs = cluster.nowMs + 0.6 * WINDOW_MS;
      cluster.delayMs = () => cluster.nowMs < untilMs ? delayMs : 1;
      assertStaysMaster(cluster, master, 3 * WINDOW_MS);
    }
  }
});

Deno.test("an idle master keeps its lease in a latency spike while a member cannot confirm", () => {
  for (const delayMs of [220, 330]) {
    const { cluster, master, others } = idleCluster();
    cluster.crash(others[0]!);
    cluster.run(1000);
    const untilMs = cluster.nowMs + 3000;
    cluster.delayMs = () => cluster.nowMs < untilMs ? delayMs : 1;
    assertStaysMaster(cluster, master, 3 * WINDOW_MS);
  }
});

Deno.test("followers honour a new master's lease extension even if its poll number was used before (L13)", () => {
  const { cluster } = withMaster();
  const masterAfterFirstPoll = () => {
    let isConfirmed = false;
    cluster.isLost = (_from, _to, message) => {
      isConfirmed ||= "extended" in message && message.extended === 1;
      return false;
    };
    assert(cluster.runUntil(() => isConfirmed));
    cluster.run(10);
    return cluster.masters[0]!;
  };
  restartAs(cluster, masterAfterFirstPoll(), MasterNode);
  cluster.isolate(masterAfterFirstPoll());
  runWatched(cluster, 2 * WINDOW_MS);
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
    if (from === master && message.type === "extension_request") cluster.send(to, master, confirmations.get(to)!);
    return from === master;
  };
  cluster.run(WINDOW_MS);
  assert(!cluster.node(master).isMaster);
});

Deno.test("a write does not wait for an open poll", () => {
  const { cluster, master } = idleCluster();
  let isOpen = false;
  cluster.isLost = (_from, _to, message) => message.type === "extension_request" && (isOpen = true);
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

Deno.test("an idle master that receives nothing is replaced within a window of its first failed poll", () => {
  for (let seed = 1; seed <= 14; seed++) {
    const { cluster, master } = idleCluster({ seed });
    cluster.run(50 * seed);
    cluster.isLost = (_from, to) => to === master;
    assert(cluster.runUntil(() => cluster.masters.some((name) => name !== master), 4 / 3 * WINDOW_MS + 120));
  }
});

// Storms have clients, so their masters are seldom idle.
sampledTest("an idle cluster never has two masters through cuts, restarts and late messages (L13)", (scale) => {
  for (let seed = 1; seed <= scale(2, 20); seed++) {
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
