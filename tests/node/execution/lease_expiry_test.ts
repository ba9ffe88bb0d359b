// Key leases end neither early nor never.
import { FollowingNode } from "../../../src/mod.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { clusters, expect, register, send, timeoutMs, transact } from "./store_requests.ts";

const HOUR_MS = 3_600_000;

Deno.test("a renewed key stays, and expires once renewals stop (C6)", () => {
  for (const cluster of clusters()) {
    const isGone = register(cluster, 1000);
    for (let renewal = 0; renewal < 5; renewal++) {
      assertEquals(transact(cluster, { op: "renew", lease: "l" }).outcome, "chosen");
      assert(!cluster.runUntil(isGone, 1000));
    }
    assertEquals(
      expect(cluster, "leases", send(cluster, { operation: "leases", timeoutMs })).leases.map(({ id }) => id),
      ["l"],
    );
    assert(cluster.runUntil(isGone, 300));
    assertEquals(transact(cluster, { op: "renew", lease: "l" }).failure, "no_lease");
  }
});

Deno.test("a key expires although the node that granted its lease has crashed", () => {
  for (const cluster of clusters()) {
    const isGone = register(cluster, 5000);
    cluster.crash(cluster.masters[0] ?? "A");
    assert(!cluster.runUntil(isGone, 5000));
    assert(cluster.runUntil(isGone, 2000));
  }
});

Deno.test("after a longer outage, holders get time to renew before their keys expire", () => {
  for (const cluster of clusters()) {
    const isGone = register(cluster, 10_000);
    const down = ["A", "B", "C"].filter((name) => name !== (cluster.masters[0] ?? "A"));
    for (const name of down) cluster.crash(name);
    cluster.run(60_000);
    for (const name of down) cluster.start(name);
    assert(!cluster.runUntil(isGone, 10_000));
    assert(cluster.runUntil(isGone, 10_000));
  }
});

longTest("a key expires although every node restarts several times in its lifetime (C7)", () => {
  for (const together of [false, true]) {
    for (const cluster of clusters()) {
      const isGone = register(cluster, 60_000);
      for (let turn = 0; !cluster.runUntil(isGone, together ? 25_000 : 8000); turn++) {
        assert(cluster.nowMs < 200_000, "the key is still there");
        const names = together ? ["A", "B", "C"] : ["ABC"[turn % 3]!];
        for (const name of names) cluster.crash(name);
        for (const name of names) cluster.start(name);
      }
      assert(cluster.nowMs >= 60_000, `the key is gone after ${cluster.nowMs} ms`);
    }
  }
});

Deno.test("a renewal resets the age that a restarted node finds in the chain", () => {
  const cluster = new VirtualCluster({ nodes: ["A"] });
  const isGone = register(cluster, 60_000);
  cluster.run(50_000);
  transact(cluster, { op: "renew", lease: "l" });
  cluster.crash("A");
  cluster.start("A");
  assert(!cluster.runUntil(isGone, 60_000));
  assert(cluster.runUntil(isGone, 5000));
});

Deno.test("a key expires although outages keep recurring", () => {
  for (const cluster of clusters()) {
    const isGone = register(cluster, 5000);
    for (let outages = 0; !cluster.runUntil(isGone, 3000); outages++) {
      assert(outages < 10, "the key is still there");
      for (const name of ["A", "B"]) cluster.isolate(name);
      cluster.run(10_000);
      cluster.heal();
    }
  }
});

longTest("one entry per minute records the age of all long leases, and none is written without leases", () => {
  const cluster = new VirtualCluster({ nodeClass: FollowingNode });
  for (let index = 0; index < 50; index++) transact(cluster, { op: "grant", lease: `l${index}`, ttlMs: HOUR_MS });
  const before = cluster.chain.size;
  cluster.run(601_000);
  assertEquals([cluster.chain.size - before, cluster.node("A").state.save().leaseClock!.marks.length], [10, 1]);
  for (let index = 0; index < 50; index++) transact(cluster, { op: "revoke", lease: `l${index}` });
  const after = cluster.chain.size;
  cluster.run(200_000);
  assertEquals(cluster.chain.size, after);
});

Deno.test("a holder that was about to renew gets half a lifetime after a majority, or all nodes, have restarted", () => {
  for (const down of ["BC", "ABC"]) {
    for (const cluster of clusters()) {
      const isGone = register(cluster, 10_000);
      cluster.run(7500);
      for (const name of down) cluster.crash(name);
      cluster.run(60_000);
      for (const name of down) cluster.start(name);
      assert(!cluster.runUntil(isGone, 5000) && cluster.runUntil(isGone, 20_000));
    }
  }
});

Deno.test("a node that learns of a lease only by catching up after an outage gives its holder time too", () => {
  const cluster = new VirtualCluster({ nodeClass: FollowingNode });
  cluster.crash("B");
  const isGone = register(cluster, 10_000);
  cluster.run(7500);
  cluster.crash("C");
  cluster.run(60_000);
  for (const name of "BC") cluster.start(name);
  assert(!cluster.runUntil(isGone, 5000) && cluster.runUntil(isGone, 20_000));
});

Deno.test("on slow links, the lease clock delays neither renewals nor expiry", () => {
  const cluster = new VirtualCluster({ nodeClass: FollowingNode, latencyMs: 100 });
  cluster.run(10_000);
  const isGone = register(cluster, 3000);
  for (let renewal = 0; renewal < 10; renewal++) {
    cluster.run(1000);
    const { nowMs } = cluster;
    assertEquals(transact(cluster, { op: "renew", lease: "l" }).outcome, "chosen");
    assert(cluster.nowMs - nowMs <= 400);
  }
  assert(cluster.runUntil(isGone, 4500));
});
