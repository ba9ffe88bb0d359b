// What one node knows of the lease, by its own clock.
import type { Holder } from "../../../src/node/entry.ts";
import type { LeaseView } from "../../../src/node/messages.ts";
import { Lease, LEASE_MARGIN } from "../../../src/strategies/lease/lease.ts";
import { assert, assertEquals } from "../../assert.ts";

const WINDOW_MS = 1000;
const A: Holder = { node: "A", memory: "a" };
const B: Holder = { node: "B", memory: "b" };

/** A node with this memory that begins at 0; it may have known of a lease before. */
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

Deno.test("the master counts from when it first proposed the grant, all others from when they learned it (L1)", () => {
  const [own, other] = [master(), begun("b")];
  own.originate(3, 900);
  other.learn(A, 3, 150);
  assertEquals([own.isMaster(1049), own.isMaster(1050)], [true, false]);
  assertEquals([other.holder(1149), other.holder(1150)], [A, null]);
});

Deno.test("a master that learns the grant of another node is master no longer (L2)", () => {
  const lease = master();
  lease.learn(B, 4, 200);
  assertEquals([lease.isMaster(200), lease.holder(200)], [false, B]);
});

Deno.test("a node that may have known of a lease waits for the longer of its own window and the saved one (L3)", () => {
  assertEquals([0, 500, 10_000].map((savedMs) => begun("a", savedMs).waitMs(0)), [0, 1000, 10_000]);
});

Deno.test("a node that skipped instances takes over what its peer says of the lease, or waits a window (L3)", () => {
  const views: readonly [LeaseView, Holder | null, number][] = [[B, B, 0], ["none", null, 0], ["unknown", null, 1000]];
  for (const [view, holder, waitMs] of views) {
    const lease = begun("a");
    lease.skipped(view, 100);
    assertEquals([lease.holder(1099), lease.waitMs(100)], [holder, waitMs]);
  }
});

Deno.test("a peer at the same instance ends a wait, but tells nothing new to a node that knows by itself (L3)", () => {
  const waiting = begun("a", 500);
  waiting.hear("unknown", 100);
  assertEquals(waiting.waitMs(100), 900);
  waiting.hear(B, 200);
  assertEquals([waiting.waitMs(200), waiting.holder(1199)], [0, B]);
  const knowing = master();
  knowing.hear("none", 200);
  assertEquals(knowing.holder(200), A);
});

Deno.test("the margin of 5 % covers clocks that are each off by 2.5 %, and not by 3 % (L4)", () => {
  /** How long before the first voter is free the master stops, in true time, if both began at one moment. */
  const leadMs = (drift: number) => WINDOW_MS / (1 + drift) - (1 - LEASE_MARGIN) * WINDOW_MS / (1 - drift);
  assert(leadMs(0.025) > 0 && leadMs(0.03) < 0);
});

Deno.test("renewal begins after a third of the window, so that there is time to send it several times (L5)", () => {
  const lease = master();
  assertEquals([lease.isRenewalDue(433), lease.isRenewalDue(434)], [false, true]);
});

Deno.test("only a grant that the node has proposed freely at that instance, since it was started, makes it master (L8)", () => {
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

Deno.test("a master that skipped instances stays master for as long as it was, unless the peer knows another lease (L8)", () => {
  const lease = master();
  lease.skipped(A, 500);
  assertEquals([lease.isMaster(1049), lease.isMaster(1050)], [true, false]);
  for (const view of [B, { ...A, memory: "another" }, "none", "unknown"] as const) {
    const other = master();
    other.skipped(view, 500);
    assert(!other.isMaster(500));
  }
});

Deno.test("a lease names what changes next: the renewal, the master's end, the end of the window", () => {
  const lease = master();
  const moments: number[] = [];
  for (let atMs = lease.nextChangeMs(150); atMs !== null; atMs = lease.nextChangeMs(atMs)) {
    moments.push(Math.round(atMs));
  }
  assertEquals(moments, [433, 1050, 1150]);
});
