// `client.kv` against real nodes.
import { CallTimers } from "../../../src/client/transport/call_timers.ts";
import type { KvChange, KvWriteOutcome, PaxosClient } from "../../../src/client/client.ts";
import { encodeValue, entryOf } from "../../../src/client/kv/encoding.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { Servers } from "../../support/servers.ts";
import { startStore } from "../../support/store.ts";

function chosen(outcome: KvWriteOutcome): Extract<KvWriteOutcome, { outcome: "chosen" }> {
  assert(outcome.outcome === "chosen", JSON.stringify(outcome));
  return outcome;
}

async function listed({ kv }: PaxosClient, prefix = ""): Promise<string[]> {
  const found = await kv.list(prefix);
  assert(found.outcome === "value", JSON.stringify(found));
  return found.entries.map(({ key, text }) => `${key}=${text}`);
}

const summary = ({ value }: IteratorResult<KvChange, void>) =>
  value && [value.written.map(({ key }) => key), value.deleted];

Deno.test("all short byte sequences survive encoding, and UTF-8 stays text", () => {
  const samples = [0, 0x41, 0x7f, 0x80, 0xa0, 0xbb, 0xbf, 0xc3, 0xed, 0xef, 0xff];
  const pairs = samples.flatMap((a) => samples.map((b) => [a, b]));
  for (const bytes of [[], ...pairs, ...pairs.flatMap((pair) => samples.map((c) => [...pair, c]))]) {
    const { value, binary } = encodeValue(Uint8Array.from(bytes));
    assertEquals([...entryOf(["k", value, 0, 0, 1, binary ? { binary } : {}]).bytes], bytes);
  }
  assertEquals(encodeValue(new TextEncoder().encode("\ufeffé")), { value: "\ufeffé" });
});

for (const master of [false, true]) {
  systemTest(`kv reads, writes and watches keys ${master ? "with" : "without"} a master`, async (t) => {
    await using servers = await startStore("test", master);
    const client = await servers.client();
    const { kv } = client;

    await t.step("of concurrent writes, only the last one's revision passes as a condition", async () => {
      const writes = await Promise.all([..."abcdefgh"].map((value) => kv.put("race", value)));
      const revisions = writes.map((outcome) => chosen(outcome).revision).sort((a, b) => a - b);
      const checks = await Promise.all(
        revisions.map((ifRevision) => kv.txn([{ op: "check", key: "race", ifRevision }])),
      );
      assertEquals(checks.map(({ outcome }) => outcome), [...Array(7).fill("not_chosen"), "chosen"]);
    });

    await t.step("a failed transaction names its step and changes nothing", async () => {
      const outcome = await kv.txn([{ op: "set", key: "t/a", value: "1" }, {
        op: "check",
        key: "t/b",
        ifExists: true,
      }]);
      assertEquals(outcome.outcome === "not_chosen" && [outcome.failedStep, outcome.failure], [1, "missing"]);
      assertEquals(await listed(client, "t/"), []);
    });

    await t.step("an undefined option counts as absent, unless it is a condition", async () => {
      assertEquals((await kv.put("u", "v", { ifRevision: undefined } as never)).outcome, "not_chosen");
      chosen(await kv.put("u", "v", { lease: undefined } as never));
      chosen(await kv.txn([{ op: "set", key: "u", value: "v", lease: undefined } as never]));
      chosen(await kv.revoke(chosen(await kv.grant({ ttlMs: 60_000, name: undefined } as never)).lease!));
      chosen(await kv.delete("u", { prefix: undefined } as never));
    });

    await t.step("an unknown option of a write is a TypeError", async () => {
      const calls = [
        () => kv.put("k", "v", { ttl: 5 } as never),
        () => kv.put("k", "v", { ifvalue: "x" } as never),
        () => kv.put("k", "v", { expect: "x" } as never),
        () => kv.put("k", "v", { ttlMs: 5, keepLease: true }),
        () => kv.delete("k", { cas: 5 } as never),
        () => kv.grant({ ttl: 5 } as never),
      ];
      for (const call of calls) {
        assert(await Promise.try<unknown, []>(call).catch((error) => error) instanceof TypeError, `${call}`);
      }
    });

    await t.step("deleting the empty prefix throws a TypeError", async () => {
      chosen(await kv.put("kept", "v"));
      for (const [key, atomic] of [["", true], ["", false], [undefined as never, true]] as const) {
        assert(await kv.delete(key, { prefix: true, atomic }).catch((error) => error) instanceof TypeError);
      }
      chosen(await kv.delete("kept", { ifExists: true }));
    });

    await t.step("lists and watches ignore the other options of a shared object", async () => {
      const shared = { revision: "4f2a", startRevision: 4096, offset: 1, reverse: true, prefix: "own setting" };
      for (const key of ["s/1", "s/2"]) chosen(await kv.put(key, "v"));
      const watch = kv.watch("s/", { ...shared, prefix: true });
      for (const found of [await kv.list("s/", shared as never), (await watch.next()).value!]) {
        assertEquals("entries" in found && found.entries.map(({ key }) => key), ["s/1", "s/2"]);
      }
      await watch.return();
      chosen(await kv.delete("s/", { prefix: true }));
    });

    await t.step("a grant with an undefined TTL is refused", async () => {
      const step = { op: "grant", lease: "forever", ttlMs: undefined } as never;
      for (const outcome of [await kv.grant({ ttlMs: undefined } as never), await kv.txn([step])]) {
        assertEquals(outcome.outcome === "not_chosen" && outcome.reason.includes("ttlMs"), true);
      }
    });

    await t.step("invalid arguments are refused as such, and not as busy", async () => {
      for (
        const outcome of [
          await kv.put("k", 5 as never),
          await kv.put("k", "v", { ttlMs: 0 }),
          await client.propose({ a: 1 } as never, { key: "o" }),
          await kv.get("k".repeat(1025)),
        ]
      ) assertEquals("cause" in outcome && outcome.cause, "refused", JSON.stringify(outcome));
    });

    await t.step("bytes come back unchanged", async () => {
      const bytes = Uint8Array.from({ length: 100_000 }, (_, index) => index * 7);
      chosen(await kv.put("bytes", bytes));
      const found = await kv.get("bytes");
      assertEquals(found.outcome === "value" && [found.entry?.text, found.entry?.bytes], [null, bytes]);
    });

    await t.step("a lease can be renewed and revoked once", async () => {
      const lease = chosen(await kv.grant({ ttlMs: 60_000 })).lease!;
      chosen(await kv.put("l/a", "1", { lease }));
      chosen(await kv.renew(lease));
      const found = await kv.leases({ lease });
      assertEquals(found.outcome === "value" && found.leases.map(({ id }) => id), [lease]);
      const other = chosen(await kv.grant({})).lease!;
      for (const shared of [{ limit: 1 }, { limit: 0 }, { after: "app/key" }]) {
        const all = await kv.leases(shared as never);
        assertEquals(all.outcome === "value" && all.leases.map(({ id }) => id), [lease, other]);
      }
      const first = (await kv.leasePages({ limit: 1 }).next()).value!;
      assertEquals(first.outcome === "value" && first.leases.map(({ id }) => id), [lease, other].sort().slice(0, 1));
      chosen(await kv.revoke(lease));
      const late = await kv.renew(lease);
      assertEquals([late.outcome === "not_chosen" && late.failure, await listed(client, "l/")], ["no_lease", []]);
    });

    await t.step("a prefix watch sees whole transactions, expiry, and deletions after a failover", async () => {
      const changes = kv.watch("w/", { prefix: true, signal: AbortSignal.timeout(30_000) });
      assertEquals(summary(await changes.next()), [[], []]);
      let next = changes.next();
      chosen(await kv.put("other", "1"));
      chosen(await kv.txn([{ op: "set", key: "w/b", value: "1" }, { op: "set", key: "w/a", value: "1" }]));
      assertEquals(summary(await next), [["w/a", "w/b"], []]);
      chosen(await kv.put("w/b", "2", { ttlMs: 100 }));
      do next = changes.next(); while ((await next).value!.deleted.length === 0);
      assertEquals(summary(await next), [[], ["w/b"]]);
      next = changes.next();
      const found = await kv.get("w/a");
      await servers.stop(found.outcome === "value" ? found.node : "A");
      chosen(await kv.delete("w/", { prefix: true, timeoutMs: 20_000 }));
      assertEquals(summary(await next), [[], ["w/a"]]);
      next = changes.next();
      client.close();
      assertEquals((await next).done, true);
    });
  });
}

systemTest("a value of the wrong type does not make the failover delay NaN", async () => {
  await using servers = await startStore();
  const { kv } = await servers.client();
  const { start } = CallTimers.prototype;
  const delaysMs: number[] = [];
  CallTimers.prototype.start = function (delayMs, fire) {
    delaysMs.push(delayMs);
    return start.call(this, delayMs, fire);
  };
  const { outcome } = await kv.put("k", 5 as never).finally(() => CallTimers.prototype.start = start);
  assertEquals([outcome, delaysMs.length > 0, delaysMs.filter(Number.isNaN)], ["not_chosen", true, []]);
});

systemTest("a put that is sent during the bootstrap of two of three nodes succeeds", async () => {
  await using servers = new Servers();
  const client = await servers.client();
  await Promise.all(["A", "B"].map((name) => servers.start(name)));
  assertEquals((await client.kv.put("k", "x".repeat(400_000), { timeoutMs: 20_000 })).outcome, "chosen");
});

systemTest("a read without a quorum does not blame the node that is running", async () => {
  await using servers = await startStore();
  const client = await servers.client();
  await Promise.all(["B", "C"].map((name) => servers.stop(name)));
  const reason = "no quorum has answered in time; no answer from B, C in";
  for (const found of await Promise.all([client.get({ timeoutMs: 1500 }), client.kv.get("k", { timeoutMs: 1500 })])) {
    assert(found.outcome === "unknown" && found.reason.startsWith(reason), JSON.stringify(found));
  }
});
