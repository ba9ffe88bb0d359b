import type { KvWriteOutcome } from "../../../src/client/kv/types.ts";
import { HolderWrites } from "../../../src/client/leases/holder_writes.ts";
import { assertEquals } from "../../assert.ts";

/** A holder in a cluster that has no space for any step that `refusedOp` names. */
function createHolder() {
  const cluster = { refusedOp: "", calls: [] as string[] };
  const chosen = { outcome: "chosen", instanceNumber: 1, result: null, node: "A", revision: 1 } as KvWriteOutcome;
  const full = { outcome: "not_chosen", reason: "", node: "A", cause: "no_room" } as const;
  const unexpected = () => Promise.reject(new Error("a holder knows the revision of its own write"));
  const writes = new HolderWrites({
    propose: () => Promise.resolve((cluster.calls.push("plain"), chosen)),
    kv: {
      get: unexpected,
      txn(steps) {
        cluster.calls.push(steps.map((step) => step.op === "set" && step.lease ? "attach" : step.op).join());
        return Promise.resolve(steps.some(({ op }) => op === cluster.refusedOp) ? full : chosen);
      },
    },
  });
  return { cluster, writes };
}

Deno.test("a job's write with a condition on the value is sent as a plain conditional write", async () => {
  const { cluster, writes } = createHolder();
  await writes.propose("token", { expect: "token" });
  assertEquals(cluster.calls, ["plain"]);
});

Deno.test("a claim that cannot publish its ttl fails, and writes nothing else", async () => {
  for (const [refusedOp, ttlMs, call] of [["grant", 60_000, "grant,attach"], ["set", 10_000, "set"]] as const) {
    const { cluster, writes } = createHolder();
    cluster.refusedOp = refusedOp;
    const { outcome } = await writes.propose("me", { expect: null, claim: { ttlMs } });
    assertEquals([outcome, cluster.calls], ["not_chosen", [call]]);
  }
});

Deno.test("a holder keeps its key lease if the lease table is too full to renew it", async () => {
  const { cluster, writes } = createHolder();
  const claim = { ttlMs: 60_000 };
  cluster.refusedOp = "renew";
  await writes.propose("me", { expect: null, claim });
  const { outcome } = await writes.propose("me", { expectInstance: 1, claim });
  assertEquals([outcome, cluster.calls], ["chosen", ["grant,attach", "renew,attach", "attach"]]);
});
