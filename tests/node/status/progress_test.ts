import { findingsOf } from "../../../src/client/diagnosis/findings.ts";
import { ClusterLog } from "../../../src/server/host/cluster_log.ts";
import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import type { StatusResult } from "../../../src/protocol/requests.ts";
import { isStall } from "../../../src/protocol/diagnostic.ts";
import { QUIET_MS, STALL_MS } from "../../../src/node/status/progress.ts";
import { assert, assertEquals } from "../../assert.ts";
import { type ClusterOptions, VirtualCluster } from "../../support/virtual_cluster.ts";

const DETECTION_MS = STALL_MS + 3000;

class Observed extends VirtualCluster {
  constructor(options: ClusterOptions = {}) {
    super({ nodeClass: FollowingNode, ...options });
    this.run(5000);
  }

  get writer(): string {
    return this.masters[0] ?? "A";
  }

  get stalled(): string[] {
    return this.nodes.filter(({ execution: { health } }) => health.status(null).troubles.some(isStall)).map((
      { name },
    ) => name);
  }

  /** Calls `act` four times a second. Returns the nodes that were stalled at any time. */
  observe(ms: number, act: () => unknown = () => {}): string[] {
    const seen = new Set<string>();
    for (const endMs = this.nowMs + ms; this.nowMs < endMs; this.run(250)) {
      act();
      for (const name of this.stalled) seen.add(name);
    }
    return [...seen].sort();
  }

  /** Asks for the status as a health check does. */
  probe(name: string): StatusResult {
    const answers = this.request(name, { operation: "status", reach: true, requestId: `+${name}${this.nowMs}` });
    this.runUntil(() => answers.length > 0);
    return answers[0] as StatusResult;
  }
}

for (const nodeClass of [FollowingNode, MasterNode]) {
  Deno.test(`${nodeClass.name}: an undecided value is a stall until it is decided, although its client has gone`, () => {
    const cluster = new Observed({ nodeClass });
    const { writer } = cluster;
    cluster.isLost = (_from, _to, { type }) => type === "accept";
    cluster.propose(writer, "x");
    for (const ms of [DETECTION_MS, 2 * QUIET_MS]) {
      cluster.run(ms);
      assert(cluster.stalled.includes(writer));
    }
    cluster.heal();
    assert(cluster.runUntil(() => cluster.stalled.length === 0, 5000));
  });

  Deno.test(`${nodeClass.name}: idleness, refused writes and a backlog that moves are no stall`, () => {
    const cluster = new Observed({ nodeClass, latencyMs: 100 });
    assertEquals(cluster.observe(DETECTION_MS, () => cluster.probe("B")), []);
    cluster.propose(cluster.writer, null, { quota: 1000, steps: [] });
    cluster.run(1000);
    const tooMuch = () => cluster.propose(cluster.writer, "x".repeat(2000));
    assertEquals(cluster.observe(DETECTION_MS, tooMuch), []);
    assertEquals(cluster.node("A").state.store.read(""), null);
    // Each conditional update of one key that succeeds needs its own instance.
    const overload = () => [1, 2, 3, 4].map(() => cluster.propose(cluster.writer, null, { expect: null }));
    assertEquals(cluster.observe(2 * DETECTION_MS, overload), []);
    assert(cluster.node(cluster.writer).replication.proposals.size > 20);
  });
}

Deno.test("writes that take five seconds each, or that are decided after their timeouts, are no stall", () => {
  const cluster = new Observed();
  cluster.delayMs = (_from, _to, bytes) => bytes > 3000 ? 5000 : 1;
  const writeNext = () =>
    cluster.node("A").replication.proposals.size > 0 || cluster.propose("A", "x".repeat(3000), {}, 30_000);
  const before = cluster.node("A").instanceNumber;
  assertEquals(cluster.observe(2 * DETECTION_MS, writeNext), []);
  assert(cluster.node("A").instanceNumber > before + 1);
  const distant = new Observed({ latencyMs: 50 });
  assertEquals(distant.observe(2 * DETECTION_MS, () => distant.propose("A", "x", {}, 150)), []);
});

Deno.test("health checks alone reveal an instance that is stuck at a peer, and a node that cannot catch up", () => {
  for (const isOneDown of [true, false]) {
    const cluster = new Observed();
    if (isOneDown) cluster.crash("C");
    cluster.isLost = (_from, to, message) => to === "B" && JSON.stringify(message).includes("too large");
    cluster.propose("A", "too large");
    assertEquals(cluster.observe(DETECTION_MS, () => cluster.probe("B")), isOneDown ? ["A", "B"] : ["B"]);
  }
});

Deno.test("a node whose updates are left out of all decisions is stalled", () => {
  const cluster = new Observed();
  cluster.isLost = (from, _to, message) =>
    from === "B" && JSON.stringify(message).includes("unlucky") ||
    from === "B" && message.type === "prepare";
  const write = () => [cluster.propose("A", "x"), cluster.propose("B", "unlucky")];
  assertEquals(cluster.observe(DETECTION_MS, write), ["B"]);
});

Deno.test("a stall is logged and diagnosed, and ends by itself once nothing is left to decide", () => {
  const cluster = new Observed();
  const changes: string[] = [];
  const log = new ClusterLog(cluster.node("A"), (change) => changes.push(change));
  cluster.isLost = (_from, _to, { type }) => type === "promise";
  assertEquals(cluster.observe(DETECTION_MS, () => [cluster.propose("A", "x", {}, 500), log.check()]), ["A"]);
  const reports = ["A", "B", "C"].map((name) => ({ name, status: cluster.probe(name) }));
  assertEquals(findingsOf(reports, {}).map(({ kind, node }) => [kind, node]), [["stalled", "A"]]);
  cluster.run(1000);
  cluster.heal();
  cluster.observe(QUIET_MS, () => log.check());
  assertEquals([cluster.stalled, changes.filter((it) => it.startsWith("stall"))], [[], ["stalled", "stall_ended"]]);
});

Deno.test("a large value that cannot reach the peers is no stall", () => {
  const cluster = new Observed({ hasFlowControl: () => true });
  cluster.isLost = (_from, _to, message) => JSON.stringify(message).includes("xxxx");
  const answers = cluster.propose("A", "x".repeat(100_000), {}, 60_000);
  assertEquals([cluster.observe(2 * DETECTION_MS), answers], [[], []]);
});

Deno.test("a lost quorum is no stall, during the outage or after it", () => {
  const cluster = new Observed();
  cluster.isolate("A");
  assertEquals(cluster.observe(2 * DETECTION_MS, () => cluster.propose("A", "x")), []);
  cluster.heal();
  assertEquals(cluster.observe(DETECTION_MS), []);
});
