// Lease expiry does work in proportion to the change, not to the number of leases.
import { Random } from "../../../src/machine/define/random.ts";
import { Heap, type HeapNode } from "../../../src/common/heap.ts";
import { LeaseClock } from "../../../src/store/lease_clock.ts";
import { assert, assertEquals } from "../../assert.ts";
import { LeaseNode } from "./lease_node.ts";

const COUNT = 1500;
const TTL_MS = 60_000;
const LIFETIME_MS = 1.06 * TTL_MS;

function nodeWithLeases(): LeaseNode {
  const node = new LeaseNode();
  node.grant(COUNT, TTL_MS);
  node.run(10);
  return node;
}

Deno.test("a renewal recomputes one lease's deadline, and puts and lease clock ticks recompute none", () => {
  const node = nodeWithLeases();
  node.run(30_000);
  node.visits.total = 0;
  node.transact([{ op: "renew", lease: "l7" }]);
  node.transact([{ op: "set", key: "plain", value: "v" }]);
  node.run(LIFETIME_MS - 30_020);
  assertEquals([node.visits.total, node.store.leases.size], [1, COUNT]);
  node.run(100);
  assertEquals(node.store.leases.list.map(({ id }) => id), ["l7"]);
});

Deno.test("the remaining time counts down from the TTL, and a restart can only raise it a little", () => {
  const node = nodeWithLeases();
  // The first scan after a restart does not reach this lease.
  const remaining = () => node.expiry.remainingMsOf(node.store.lease("l999")!)!;
  node.transact([{ op: "renew", lease: "l999" }]);
  assertEquals(remaining(), TTL_MS);
  node.run(40_000);
  assertEquals(remaining(), 20_000);
  node.restart();
  assert(remaining() >= 20_000 && remaining() <= 20_000 + 2 * TTL_MS / 6 + 40_000 / 8, `${remaining()}`);
  node.transact([{ op: "renew", lease: "l999" }]);
  node.run(TTL_MS + 1000);
  assertEquals(remaining(), 0);
});

Deno.test("a restarted node computes lease deadlines in bounded steps, and sees concurrent changes", () => {
  const node = nodeWithLeases();
  node.run(40_000);
  node.restart();
  node.transact([{ op: "renew", lease: "l0" }, { op: "renew", lease: "l999" }, { op: "revoke", lease: "l998" }]);
  node.run(LIFETIME_MS - 40_020);
  assertEquals(node.store.leases.size, COUNT - 1);
  node.run(25_000);
  assertEquals(node.store.leases.list.map(({ id }) => id), ["l0", "l999"]);
  assert(node.visits.mostPerStep < 1100);
});

Deno.test("leases that change during a catch-up expire on time, with or without the change history", () => {
  for (const keepsHistory of [true, false]) {
    const node = nodeWithLeases();
    node.run(5000);
    node.apply(node.entryOf({ value: null, steps: [{ op: "renew", lease: "l1" }, { op: "revoke", lease: "l2" }] }));
    node.apply(node.entryOf({ value: null, steps: [{ op: "grant", lease: "short", ttlMs: 1000 }] }));
    if (!keepsHistory) node.store.history.trim(0);
    node.visits.total = 0;
    node.review();
    node.run(1100);
    assertEquals([node.store.lease("short"), node.visits.total > COUNT], [undefined, !keepsHistory]);
    node.run(LIFETIME_MS - 5000);
    assertEquals(node.store.leases.list.map(({ id }) => id), ["l1"]);
    node.run(5000);
    const { instanceNumber } = node;
    node.run(600_000);
    assertEquals([node.store.leases.size, node.instanceNumber], [0, instanceNumber]);
    assertEquals(node.state.leaseClock.save()!.marks, []);
  }
});

Deno.test("a node that was cut off adopts the age that the others have counted", () => {
  const node = nodeWithLeases();
  node.run(11_000);
  node.nowMs += 600_000;
  node.apply({ leaseClockMs: node.state.leaseClock.nowMs + 600_000 });
  node.review();
  node.run(1000);
  assertEquals(node.store.leases.size, 0);
});

Deno.test("all holders get the grace after an outage, and their leases end after it", () => {
  const node = nodeWithLeases();
  node.run(42_000);
  node.nowMs += 600_000;
  node.run(29_900);
  assertEquals(node.store.leases.size, COUNT);
  node.run(200);
  assertEquals(node.store.leases.size, 0);
});

Deno.test("lease expiries that each fill an instance alternate with large updates until all are applied", () => {
  const node = new LeaseNode();
  const value = "v".repeat(500_000);
  for (const lease of "abc") {
    node.transact([{ op: "grant", lease, ttlMs: 1000 }, { op: "set", key: lease, value, lease }]);
  }
  node.run(1058);
  node.pending = () => ({ key: "busy", value });
  const kinds = Array.from({ length: 10 }, () => {
    node.run(1);
    return node.store.rows.get("busy")![2] === node.instanceNumber - 1 ? "update" : "expiry";
  });
  assertEquals([node.store.leases.size, kinds.filter((kind) => kind === "expiry").length], [0, 3]);
  assert(!kinds.join().includes("expiry,expiry"));
});

Deno.test("with many leases, the lease clock stays small, and underestimates ages by at most an eighth", () => {
  const clock = new LeaseClock();
  const random = new Random(1);
  const readings = [0];
  for (let revision = 1; revision <= 5000; revision++) {
    readings.push(readings.at(-1)! + 250 + random.below(revision % 100 === 0 ? 60_000 : 100));
    clock.advance(readings[revision]!, revision, { size: 100_000, list: [] });
    const earlier = 1 + random.below(revision);
    const ageMs = clock.nowMs - readings[earlier]!;
    assert(clock.ageOf(earlier) <= ageMs && clock.ageOf(earlier) >= ageMs * 7 / 8);
    assert(clock.save()!.marks.length < 120);
  }
});

Deno.test("a heap agrees with a list under random changes", () => {
  const heap = new Heap<number>();
  const random = new Random(1);
  const nodes: HeapNode<number>[] = [];
  for (let item = 0; item < 3000; item++) {
    const action = nodes.length === 0 ? 0 : random.below(nodes.length < 40 ? 4 : 6);
    const key = random.below(100);
    if (action < 2) nodes.push(heap.add(item, key));
    else if (action === 2) heap.move(random.pick(nodes), key);
    else heap.remove(nodes.splice(random.below(nodes.length), 1)[0]!);
    assertEquals(heap.top?.key ?? Infinity, Math.min(...nodes.map(({ key }) => key)));
    const due = nodes.filter((node) => node.key <= key).map(({ item }) => item);
    assertEquals(heap.upTo(key, Infinity).sort().join(), due.sort().join());
    assertEquals(heap.upTo(key, 3).length, Math.min(due.length, 3));
  }
});
