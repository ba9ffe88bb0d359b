// Catching up, in virtual time.
import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import type { PeerMessage, Slice } from "../../../src/protocol/messages.ts";
import { DEFAULT_SIZES } from "../../../src/node/sizes.ts";
import { Stage } from "../../../src/node/replication/transfer/stage.ts";
import type { Cursor } from "../../../src/store/rows/changes.ts";
import type { Row } from "../../../src/store/steps.ts";
import { assert, assertEquals } from "../../assert.ts";
import { type ClusterOptions, VirtualCluster } from "../../support/virtual_cluster.ts";

const KEYS = 300;
const VALUE = "x".repeat(400);
const sizes = {
  ...DEFAULT_SIZES,
  slice: 5000,
  unasked: 2000,
  segment: 2500,
  journal: 20_000,
  history: 20_000,
};

/** A cluster whose store takes 30 slices. */
function filled(options: ClusterOptions = {}): VirtualCluster {
  const cluster = new VirtualCluster({ nodeClass: FollowingNode, recalls: true, sizes, ...options });
  cluster.run(3000);
  for (let first = 0; first < KEYS; first += 30) {
    const steps = Array.from({ length: 30 }, (_, at) => ({ op: "set", key: `k${first + at}`, value: VALUE } as const));
    assertEquals(write(cluster, null, { steps }), "chosen");
  }
  cluster.run(100);
  return cluster;
}

function write(cluster: VirtualCluster, value: string | null, more = {}) {
  const answers = cluster.propose(cluster.masters[0] ?? "A", value, more);
  cluster.runUntil(() => answers.length > 0);
  return answers[0]?.result === "proposed" ? answers[0].outcome : answers[0]?.result;
}

/** Counts the keys that are sent to a node from now on. */
function countKeys(cluster: VirtualCluster, name: string, isLost = (_from: string, _message: PeerMessage) => false) {
  const count = { paged: 0, changed: 0 };
  cluster.isLost = (from, to, message) => {
    if (to !== name) return false;
    const slice = message.type === "snapshot" || message.type === "slice" ? message.slice : undefined;
    count.paged += (slice?.page?.rows.length ?? 0) +
      (message.type === "snapshot" ? Object(message.snapshot.machine).length : 0);
    for (const [, changes] of slice?.changes ?? []) count.changed += changes.length;
    return isLost(from, message);
  };
  return count;
}

function assertInStep(cluster: VirtualCluster, name: string, other = "A"): void {
  const node = cluster.node(name);
  const peer = cluster.node(other);
  assert(cluster.runUntil(() => node.hasVote && node.instanceNumber === peer.instanceNumber), `${name} does not vote`);
  assertEquals(JSON.stringify(node.state.save()), JSON.stringify(peer.state.save()));
}

const keysOf = (cluster: VirtualCluster, name: string) => cluster.node(name).replication.transfer.report?.keys ?? 0;

Deno.test("a node that was briefly absent fetches only the changes, also from peers that have restarted", () => {
  const cluster = filled();
  // A node saves a decision with its next vote. The last large transaction will not fit in the history.
  write(cluster, "first");
  cluster.run(100);
  cluster.crash("C");
  for (let index = 0; index < 12; index++) write(cluster, index % 3 ? VALUE : null, { key: `k${index}` });
  cluster.run(100);
  write(cluster, "last");
  for (const name of ["A", "B"]) {
    cluster.crash(name);
    cluster.start(name);
    cluster.run(500);
  }
  const count = countKeys(cluster, "C");
  cluster.start("C");
  assertInStep(cluster, "C");
  assert(count.paged === 0 && count.changed >= 12, JSON.stringify(count));
});

for (const nodeClass of [FollowingNode, MasterNode]) {
  Deno.test(`a wiped ${nodeClass.name} gets each key about once while writes go on, and restarts from its segments`, () => {
    const cluster = filled({ nodeClass });
    const name = cluster.masters[0] === "C" ? "B" : "C";
    cluster.wipe(name);
    const count = countKeys(cluster, name);
    cluster.start(name);
    for (let index = 0; cluster.node(name).instanceNumber === 0; index++) {
      assertEquals(write(cluster, index % 4 ? `${index}` : null, { key: `k${index * 37 % KEYS}` }), "chosen");
      assert(index < 100 && (cluster.node(name).instanceNumber > 0 || !cluster.node(name).hasVote));
    }
    assertInStep(cluster, name);
    assert(count.paged < 1.1 * KEYS && count.changed > 3, JSON.stringify(count));
    cluster.crash(name);
    cluster.start(name);
    assertEquals(cluster.node(name).state.summary().digest, cluster.node("A").state.summary().digest);
  });
}

Deno.test("a transfer continues at another peer when its donor crashes, and meanwhile status shows its progress and clients are sent away", () => {
  const cluster = filled();
  cluster.wipe("C");
  const count = countKeys(cluster, "C");
  cluster.start("C");
  cluster.runUntil(() => keysOf(cluster, "C") >= KEYS / 2);
  const { transfer, votes } = cluster.node("C").execution.health.status(null);
  assertEquals([votes, transfer?.totalKeys, transfer?.keys], [false, KEYS, keysOf(cluster, "C")]);
  const [read] = cluster.get("C", { key: "k1", local: true });
  const [written] = cluster.propose("C", "x");
  assertEquals([read?.result, Object(written).master], ["refused", transfer!.from]);
  cluster.crash(transfer!.from);
  assert(cluster.runUntil(() => cluster.node("C").state.store.rows.size === KEYS));
  assert(count.paged < 1.1 * KEYS, `${count.paged}`);
});

Deno.test("a transfer starts over if only its lost donor knew the last decision", () => {
  const cluster = filled();
  cluster.crash("B");
  for (let index = 0; index < 5; index++) write(cluster, "y".repeat(9000));
  cluster.run(100);
  // C accepts the last write, and never hears that it was chosen.
  cluster.isLost = (from, to, { type }) => from === "A" && to === "C" && type !== "prepare" && type !== "accept";
  write(cluster, "last");
  cluster.cut("A", "C");
  cluster.cut("B", "C");
  cluster.start("B");
  cluster.runUntil(() => keysOf(cluster, "B") > 30 && cluster.node("B").replication.transfer.stage!.contents !== null);
  assert(cluster.node("B").replication.transfer.stage!.upTo! > cluster.node("C").instanceNumber);
  cluster.crash("A");
  cluster.heal();
  assert(cluster.runUntil(() => cluster.node("B").state.store.read("") === "last", 20_000));
});

Deno.test("two wiped members do not bootstrap a new cluster while they wait for the third one's store (S12)", () => {
  const cluster = filled();
  for (const name of ["B", "C"]) cluster.wipe(name);
  cluster.isLost = (_from, _to, message) => message.type === "slice";
  for (const name of ["B", "C"]) cluster.start(name);
  cluster.run(20_000);
  assertEquals(["B", "C"].map((name) => [cluster.node(name).instanceNumber, cluster.node(name).hasVote]), [[0, false], [
    0,
    false,
  ]]);
  assert(
    cluster.node("B").execution.health.status(null).troubles.some(({ text }) =>
      text.includes("no member sends the rest")
    ),
  );
  cluster.heal();
  assert(cluster.runUntil(() => cluster.node("B").state.store.rows.size === KEYS));
});

Deno.test("a receiver that is slower than the writes says so, and finishes once they slow down (A2)", () => {
  const cluster = filled();
  cluster.wipe("C");
  let isOpen = false;
  countKeys(cluster, "C", (_from, message) => message.type === "slice" && !isOpen);
  cluster.start("C");
  for (let round = 0; round < 2; round++) {
    isOpen = true;
    cluster.runUntil(() =>
      keysOf(cluster, "C") > 30 && cluster.node("C").replication.transfer.stage!.restarts === round
    );
    isOpen = false;
    for (let index = 0; index < 5; index++) write(cluster, "y".repeat(9000));
  }
  isOpen = true;
  cluster.runUntil(() => cluster.node("C").replication.transfer.stage!.restarts === 2);
  assert(
    cluster.node("C").execution.health.status(null).troubles.some(({ text }) =>
      text.includes("more slowly than it changes")
    ),
  );
  assertInStep(cluster, "C");
});

Deno.test("a node whose keys are wrong after the missed changes fetches all keys again (S12)", () => {
  const cluster = filled();
  cluster.node("C").state.contents.replay([["k7", "wrong", 1]]);
  cluster.isolate("C");
  write(cluster, "missed");
  cluster.heal();
  assertInStep(cluster, "C");
  assert(cluster.trace.some((line) => line.includes("fetches all of them again")));
});

Deno.test("a delayed page does not undo the changes that have overtaken it (S12)", () => {
  const stage = new Stage("first", null);
  const page = (cursor: Cursor, next: Cursor, ...rows: Row[]) => ({ cursor, next, rows, leases: [] });
  const added = [
    { since: 5, upTo: 5, changes: [], page: page("", "kb", ["a", "1", 1]) },
    { since: 5, upTo: 7, changes: [[6, [["b", "new", 6]]]] },
    { since: 5, upTo: 6, changes: [], page: page("kb", "", ["b", "old", 1]) },
  ].map((slice) => stage.add(slice as Slice, null));
  assertEquals([added, stage.contents!.rows.get("b")![1], stage.cursor], [[true, true, false], "new", "kb"]);
});

Deno.test("a transfer's source ignores a receiver that is ahead of it or fetches another cluster (S12)", () => {
  const cluster = filled();
  const { instanceNumber, state: { clusterId } } = cluster.node("A");
  const isAnswered = (of: string, since: number) => {
    const count = countKeys(cluster, "C");
    cluster.send("C", "A", { type: "fetch", instanceNumber: 0, of, since, cursor: "", answers: null });
    cluster.run(100);
    return count.paged > 0;
  };
  assert(isAnswered(clusterId!, instanceNumber));
  assert(!isAnswered(clusterId!, instanceNumber + 1));
  assert(!isAnswered("other", instanceNumber));
});

Deno.test("a node that waits for admission is not sent the store again", () => {
  const cluster = filled({ sizes: DEFAULT_SIZES });
  cluster.crash("B");
  cluster.wipe("C");
  const count = countKeys(cluster, "C");
  cluster.start("C");
  cluster.run(60_000);
  assert(!cluster.node("C").hasVote && count.paged >= KEYS && count.paged <= 3 * KEYS, `${count.paged}`);
});

Deno.test("the state file stays small, and the segments stay in proportion to the store, however often it is overwritten", () => {
  const cluster = filled();
  for (let index = 0; index < 3 * KEYS / 10; index++) {
    const steps = Array.from(
      { length: 10 },
      (_, at) => ({ op: "set", key: `k${(index * 70 + at * 7) % KEYS}`, value: VALUE }),
    );
    write(cluster, null, { steps });
    const { length } = JSON.stringify(cluster.disks.checkpointOf("A"));
    const { size } = cluster.disks.logOf("A");
    assert(length < 25_000 && size <= 45, `${length} bytes, ${size} segments`);
  }
});

Deno.test("deleting large values frees their segments", () => {
  const cluster = filled();
  write(cluster, null, { steps: [{ op: "delete", key: "k", prefix: true }] });
  for (let index = 0; index < 30; index++) write(cluster, "x".repeat(5000), { key: `large${index}` });
  write(cluster, null, {
    steps: [{ op: "delete", key: "large1", prefix: true }, { op: "delete", key: "large2", prefix: true }],
  });
  const before = cluster.disks.logOf("A").size;
  write(cluster, null, { steps: [{ op: "delete", key: "", prefix: true }] });
  for (const value of ["x", "y"]) write(cluster, value);
  // What remains are the journal, and the history with the deletions.
  assert(before > 20 && cluster.disks.logOf("A").size <= 5, `${before}, ${cluster.disks.logOf("A").size}`);
});

Deno.test("late answers to repeated requests do not multiply a transfer", () => {
  const cluster = filled();
  cluster.wipe("C");
  const held: PeerMessage[] = [];
  let holds = false;
  const count = countKeys(
    cluster,
    "C",
    (_from, message) => holds && message.type === "slice" && held.push(message) > 0,
  );
  cluster.start("C");
  cluster.runUntil(() => keysOf(cluster, "C") > 0);
  holds = true;
  for (let round = 0; round < 4; round++) {
    write(cluster, `${round}`);
    cluster.run(400);
  }
  holds = false;
  for (const message of held) cluster.send("A", "C", message);
  count.paged = 0;
  while (cluster.node("C").instanceNumber === 0) write(cluster, "more");
  assert(held.length >= 3 && count.paged < 1.1 * KEYS, `${held.length} answers, ${count.paged} keys`);
});

Deno.test("a node that keeps lagging stops collecting changes, and copies the whole store instead", () => {
  const stage = new Stage("first", 1);
  const value = "x".repeat(1_000_000);
  for (let at = 1; stage.upTo !== null; at++) {
    assert(at <= 16 && stage.add({ since: at, upTo: at + 1, changes: [[at, [["k", value, at]]]] }, null));
  }
  assertEquals(stage.cursor, "");
});

Deno.test("a snapshot that names two clusters is ignored", () => {
  const cluster = filled();
  const snapshot = { ...cluster.node("A").state.summary(), clusterId: "other" };
  cluster.send("A", "C", { type: "snapshot", instanceNumber: 999, snapshot, lease: "none", answers: null });
  cluster.run(100);
  assertInStep(cluster, "C");
});

Deno.test("a transfer asks again within two seconds, however long its slices were lost before", () => {
  const cluster = new VirtualCluster({
    nodeClass: FollowingNode,
    recalls: true,
    settings: { syncIntervalMs: 4000 },
    hasFlowControl: () => true,
  });
  cluster.run(10_000);
  for (let key = 0; key < 40; key++) {
    const steps = [{ op: "set", key: `k${key}`, value: "x".repeat(90_000) }];
    assertEquals(write(cluster, null, { steps }), "chosen");
  }
  cluster.wipe("C");
  const askedAtMs: number[] = [];
  let answers = 0;
  cluster.isLost = (from, _to, { type }) =>
    from === "C" && type === "fetch" && askedAtMs.push(cluster.nowMs) > 0 && answers-- <= 0;
  cluster.start("C");
  for (let outage = 0; outage < 3; outage++) {
    cluster.run(40_000);
    answers = 1;
  }
  const longestMs = Math.max(...askedAtMs.slice(1).map((atMs, index) => atMs - askedAtMs[index]!));
  assert(keysOf(cluster, "C") > 0 && longestMs < 2100, `it has waited for ${longestMs} ms`);
  answers = Infinity;
  assertInStep(cluster, "C");
});
