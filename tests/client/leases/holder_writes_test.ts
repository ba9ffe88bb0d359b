import type { KvWriteOutcome } from "../../../src/client/kv/types.ts";
import { HolderWrites } from "../../../src/client/leases/holder_writes.ts";
import type { ProposeOutcome } from "../../../src/client/api/outcomes.ts";
import { assert, assertEquals } from "../../assert.ts";

type Refusal = Pick<Extract<ProposeOutcome, { outcome: "not_chosen" }>, "cause">;

/** A holder whose plain writes succeed, and whose transactions get `refusal` while it is set. */
function createHolder(refusal: Refusal | null) {
  const cluster = { refusal, calls: [] as string[], warnings: 0, instanceNumber: 0 };
  const chosen = () => {
    const instanceNumber = ++cluster.instanceNumber;
    return { outcome: "chosen", instanceNumber, result: null, node: "A", revision: instanceNumber } as KvWriteOutcome;
  };
  const unexpected = () => Promise.reject(new Error("a holder knows the revision of its own write"));
  const writes = new HolderWrites({
    get: unexpected,
    propose: () => Promise.resolve((cluster.calls.push("plain"), chosen())),
    kv: {
      get: unexpected,
      txn() {
        cluster.calls.push("txn");
        const { refusal } = cluster;
        return Promise.resolve(refusal ? { outcome: "not_chosen", reason: "", node: "A", ...refusal } : chosen());
      },
    },
  }, () => cluster.warnings++);
  /** Claims or renews several times, and returns the calls that this took. */
  async function write(times: number): Promise<string> {
    for (; times > 0; times--) {
      const condition = cluster.instanceNumber === 0 ? { expect: null } : { expectInstance: cluster.instanceNumber };
      assert((await writes.propose("me", condition)).outcome === "chosen");
    }
    return cluster.calls.splice(0).join(" ");
  }
  return { cluster, writes, write };
}

Deno.test("a holder in a full store marks its key once there is room", async () => {
  const { cluster, write } = createHolder({ cause: "no_room" });
  await write(5);
  cluster.refusal = null;
  assertEquals(await write(1), "txn");
});

Deno.test("a job's probe keeps its condition on the value", async () => {
  const { cluster, writes } = createHolder(null);
  await writes.propose("token", { expect: "token" });
  assertEquals(cluster.calls, ["plain"]);
});

Deno.test("a holder that cannot publish its ttl warns, unless contenders assume as much", async () => {
  const record = "running 0 a 2026-01-31T03:00:00Z 5f3a91c2";
  for (const [value, ttlMs, warnings] of [[record, 60_000, 0], [record, 61_000, 1], ["a", 60_000, 1]] as const) {
    const { cluster, writes } = createHolder({ cause: "no_room" });
    await writes.propose(value, { expect: null, claim: { ttlMs } });
    assertEquals(cluster.warnings, warnings);
  }
});
