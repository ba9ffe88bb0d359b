// What one node knows of the lease, by its own clock.
import type { Holder } from "../../../../src/store/entry.ts";
import type { LeaseView } from "../../../../src/protocol/messages.ts";
import { Lease, LEASE_MARGIN } from "../../../../src/node/strategies/lease/lease.ts";
import { assert, assertEquals } from "../../../assert.ts";

const WINDOW_MS = 1000;
const A: Holder = { node: "A", memory: "a" };
const B: Holder = { node: "B", memory: "b" };

/** A lease tracker started at time 0, optionally with a lease window saved before a restart. */
function begun(memory: string, savedWindowMs = 0): Lease {
  const lease = new Lease(WINDOW_MS);
  lease.begin(memory, 0, savedWindowMs);
  return lease;
}

/** Node A, master by a grant that it proposed at 100 and learned at 150, in instance 3. */
function master(): Lease {
  const lease = begun("a");
  lease.originate(3, 100);
  lease.learn(A, 3, 150);
  return lease;
}

Deno.test("the master measures a lease from its first proposal, and followers from learning it (L1)", () => {
  const own = master();
  const other = begun("b");
  own.originate(3, 900);
  other.learn(A, 3, 150);
  assertEquals([own.isMaster(1049), own.isMaster(1050)], [true, false]);
  assertEquals([other.holder(1149), other.holder(1150)], [A, null]);
});

Deno.test("a master steps down when it learns of another node's lease (L2)", () => {
  const lease = master();
  lease.learn(B, 4, 200);
  assertEquals([lease.isMaster(200), lease.holder(200)], [false, B]);
});

Deno.test("a restarted node waits for the longer of the configured and the saved lease window (L3)", () => {
  assertEquals([0, 500, 10_000].map((savedMs) => begun("a", savedMs).waitMs(0)), [0, 1000, 10_000]);
});

Deno.test("after a snapshot a node adopts the sender's lease view, or waits one window (L3)", () => {
  const views: readonly [LeaseView, Holder | null, number][] = [[B, B, 0], ["none", null, 0], ["unknown", null, 1000]];
  for (const [view, holder, waitMs] of views) {
    const lease = begun("a");
    lease.skipped(view, 100);
    assertEquals([lease.holder(1099), lease.waitMs(100)], [holder, waitMs]);
  }
});

Deno.test("a peer's lease view replaces an unknown view but never a known one (L3)", () => {
  const waiting = begun("a", 500);
  waiting.adoptView("unknown", 100);
  assertEquals(waiting.waitMs(100), 900);
  waiting.adoptView(B, 200);
  assertEquals([waiting.waitMs(200), waiting.holder(1199)], [0, B]);
  const knowing = master();
  knowing.adoptView("none", 200);
  assertEquals(knowing.holder(200), A);
});

Deno.test("the margin of 5 % covers clocks that are each off by 2.5 %, and not by 3 % (L4)", () => {
  /** The real time between the master stepping down and the lease expiring on a voter, if both started together. */
  const leadMs = (drift: number) => WINDOW_MS / (1 + drift) - (1 - LEASE_MARGIN) * WINDOW_MS / (1 - drift);
  assert(leadMs(0.025) > 0 && leadMs(0.03) < 0);
});

Deno.test("renewal begins after a third of the window, so that there is time to send it several times (L5)", () => {
  const lease = master();
  assertEquals([lease.isRenewalDue(433), lease.isRenewalDue(434)], [false, true]);
});

Deno.test("a lease makes a node master only if it originated the proposal in that instance since its start (L8)", () => {
  const adopted = begun("a");
  adopted.originate(2, 100);
  adopted.learn(A, 3, 150);
  const restarted = master();
  restarted.begin("a", 160, WINDOW_MS);
  restarted.learn(A, 3, 170);
  const told = begun("a");
  told.originate(3, 100);
  told.skipped(A, 150);
  for (const lease of [adopted, restarted, told]) assertEquals([lease.isMaster(200), lease.holder(200)], [false, A]);
});

Deno.test("a master keeps its lease across a snapshot unless the sender knows another lease (L8)", () => {
  const lease = master();
  lease.skipped(A, 500);
  assertEquals([lease.isMaster(1049), lease.isMaster(1050)], [true, false]);
  for (const view of [B, { ...A, memory: "another" }, "none", "unknown"] as const) {
    const other = master();
    other.skipped(view, 500);
    assert(!other.isMaster(500));
  }
});

Deno.test("nextChangeMs returns the renewal time, then the step-down time, then the expiry", () => {
  const lease = master();
  const moments: number[] = [];
  for (let atMs = lease.nextChangeMs(150); atMs !== null; atMs = lease.nextChangeMs(atMs)) {
    moments.push(Math.round(atMs));
  }
  assertEquals(moments, [433, 1050, 1150]);
});
