// Entries grow on slow links. All rates are in virtual time, at a round trip of 100 ms unless a test says otherwise.
import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import { jsonBytes, MAX_DATAGRAM_BYTES } from "../../../src/store/limits.ts";
import { POSITIONS } from "../../../src/store/steps.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { ClosedLoop } from "../../support/closed_loop.ts";
import { type ClusterOptions, VirtualCluster } from "../../support/virtual_cluster.ts";

const VALUE = "x".repeat(4000);
/** Entries of the usual size carry this many such values a second. */
const USUAL_RATE = 120;

function distant(options: ClusterOptions = {}): VirtualCluster {
  const cluster = new VirtualCluster({
    nodeClass: FollowingNode,
    latencyMs: 50,
    hasFlowControl: () => true,
    ...options,
  });
  cluster.saveMs = 2;
  cluster.run(8000);
  return cluster;
}

/** Makes each node send one message at a time, at this speed. */
function throttle(cluster: VirtualCluster, bytesPerMs: number): void {
  const freeAtMs = new Map<string, number>();
  cluster.delayMs = (from, _to, bytes) => {
    freeAtMs.set(from, Math.max(freeAtMs.get(from) ?? 0, cluster.nowMs) + bytes / bytesPerMs);
    return freeAtMs.get(from)! - cluster.nowMs + 50;
  };
}

/** Returns the size of the largest entry from an instance on. */
function largestEntry({ chain }: VirtualCluster, from = 0): number {
  return Math.max(...[...chain].map(([instanceNumber, entry]) => instanceNumber < from ? 0 : jsonBytes(entry)));
}

const count = ({ trace }: VirtualCluster, pattern: RegExp) => trace.filter((line) => pattern.test(line)).length;

longTest("on a slow link, entries grow while updates queue, with or without a master", () => {
  const cases = [[FollowingNode, "A", 5.5], [FollowingNode, "ABC", 4], [MasterNode, "", 5.5]] as const;
  for (const [nodeClass, names, gain] of cases) {
    const cluster = distant({ nodeClass });
    const clients = new ClosedLoop(cluster, names === "" ? cluster.masters : [...names], 200, VALUE);
    cluster.run(3000);
    cluster.trace.length = 0;
    const rate = clients.rate(1000);
    assert(rate > gain * USUAL_RATE, `${rate} writes a second through ${names || "the master"}`);
    assertEquals(count(cluster, /wakes up to (retransmit|forward|backoff)/), 0);
  }
});

longTest("entries also grow if only one update fits at first", () => {
  const cluster = distant();
  const clients = new ClosedLoop(cluster, ["A"], 20, "x".repeat(30_000));
  cluster.run(2500);
  assert(clients.rate(1000) > 70);
});

longTest("3,000 clients write 100 bytes over 10,000 times a second, and no update travels in two entries", () => {
  for (const [value, minRate] of [["x".repeat(100), 10_000], ["", 12_000]] as const) {
    const cluster = distant();
    const clients = new ClosedLoop(cluster, ["A"], value === "" ? 5000 : 3000, value);
    cluster.run(1800);
    const rate = clients.rate(500);
    assert(rate > minRate, `${rate} writes a second`);
    const batches = [...cluster.chain.values()].map(({ operations = [] }) => operations);
    assert(batches.every(({ length }) => length < POSITIONS));
    assertEquals(new Set(batches.flat().map(({ session }) => `${session}`)).size, batches.flat().length);
  }
});

Deno.test("entries fit in a datagram on a fast link", () => {
  const cluster = distant({ latencyMs: 5 });
  let largest = 0;
  cluster.delayMs = (_from, _to, bytes) => (largest = Math.max(largest, bytes), 5);
  assert(new ClosedLoop(cluster, ["A"], 50, VALUE).rate(150) > 0);
  assert(largest < MAX_DATAGRAM_BYTES, `${largest} bytes`);
});

longTest("entries do not grow while a member has no flow control", () => {
  const cluster = distant({ hasFlowControl: (name) => name !== "C" });
  const clients = new ClosedLoop(cluster, ["A"], 50, VALUE);
  cluster.run(1000);
  assert(clients.rate(2000) > 0.9 * USUAL_RATE);
  assert(largestEntry(cluster) < MAX_DATAGRAM_BYTES);
});

longTest("entries grow only as far as the bandwidth allows, and shrink with it", () => {
  const cluster = distant();
  throttle(cluster, 2000);
  const clients = new ClosedLoop(cluster, ["A"], 200, VALUE);
  cluster.run(3000);
  const settled = cluster.node("A").instanceNumber;
  cluster.trace.length = 0;
  assert(clients.rate(1500) > 1.5 * USUAL_RATE);
  assert(largestEntry(cluster, settled) < 290_000);
  assertEquals(count(cluster, /wakes up to retransmit/), 0);
  throttle(cluster, 400);
  // The window oscillates for several seconds after so steep a drop.
  cluster.run(12_000);
  const { instanceNumber } = cluster.node("A");
  assert(clients.rate(2000) > 15);
  assert(largestEntry(cluster, instanceNumber) < MAX_DATAGRAM_BYTES);
});

longTest("with large entries, writes resume within a second of the leader's crash, and stay fast on two nodes", () => {
  const cluster = distant();
  const clients = new ClosedLoop(cluster, ["A", "B", "C"], 200, VALUE);
  cluster.run(3000);
  cluster.crash(cluster.nodes.find(({ promisedEarlier }) => promisedEarlier)!.name);
  cluster.run(100);
  assert(clients.rate(900) > 0);
  cluster.run(1000);
  assert(clients.rate(1000) > 3 * USUAL_RATE);
});

longTest("a restarted node catches up while entries are at their largest, even if it is far away", () => {
  for (const [latencyMs, limitMs] of [[50, 1500], [150, 8000]] as const) {
    const cluster = distant();
    cluster.delayMs = (from, to) => from === "C" || to === "C" ? latencyMs : 50;
    new ClosedLoop(cluster, ["A"], 200, VALUE);
    cluster.run(2500);
    assert(largestEntry(cluster) > 250_000);
    cluster.crash("C");
    cluster.run(500);
    cluster.start("C");
    let hasVoted = false;
    cluster.isLost = (from, _to, { type }) => (hasVoted ||= from === "C" && type === "accepted", false);
    assert(cluster.runUntil(() => hasVoted, limitMs), `at ${latencyMs} ms`);
  }
});

longTest("writes continue if TCP is blocked while entries are large, and speed up when it reopens", () => {
  for (const nodeClass of [FollowingNode, MasterNode]) {
    const cluster = distant({ nodeClass });
    const clients = new ClosedLoop(cluster, [cluster.masters[0] ?? "A"], 60, VALUE);
    cluster.run(2500);
    assert(largestEntry(cluster) > MAX_DATAGRAM_BYTES);
    cluster.isLost = (_from, _to, message) => jsonBytes(message) > 1200 || message.type === "chunk" && message.tcp;
    cluster.run(3000);
    assert(clients.rate(2000) > 0.9 * USUAL_RATE);
    cluster.heal();
    cluster.run(2000);
    assert(clients.rate(1000) > 2 * USUAL_RATE);
  }
});

Deno.test("a node survives a decision on a slow link while a subclass of its queue holds all updates back", () => {
  const cluster = distant();
  cluster.node("B").replication.proposals.nextEntry = () => null;
  new ClosedLoop(cluster, ["B"], 20, VALUE);
  cluster.answered = () => {};
  const answers = cluster.propose("A", "x");
  cluster.run(1000);
  assertEquals([answers.length, cluster.node("B").instanceNumber], [1, cluster.node("A").instanceNumber]);
});
