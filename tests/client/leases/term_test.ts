// Client leases. Each client uses its own node, so that a test can partition it.
import { LeaseError } from "../../../src/client/client.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { platform } from "../../../src/system/platform/platform.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { FakeStore } from "../fake_store.ts";
import { type Script, silent, VirtualNetwork } from "../virtual.ts";

const sleep = (ms: number) => new Promise<void>((resolve) => platform.startTimer(ms, resolve));
const aborted = (signal: AbortSignal) => new Promise((resolve) => signal.addEventListener("abort", resolve));

async function createFixture() {
  const store = new FakeStore();
  const network = new VirtualNetwork({ A: store.answer, B: store.answer });
  const ann = await network.client("A");
  const bob = await network.client("B");
  const wall = { aheadMs: 0 };
  network.replace(Date, { now: () => network.nowMs + wall.aheadMs });
  /** Node A applies proposals, but its answers to them are lost. */
  const dropWriteResponses: Script = (request) => {
    const answer = store.answer(request);
    return request.operation === "propose" ? null : answer;
  };
  return {
    ...{ store, network, ann, bob, wall, dropWriteResponses, holder: () => store.read("k") },
    [Symbol.dispose]() {
      for (const part of [ann, bob, network]) part[Symbol.dispose]();
    },
  };
}

const withFixture = (body: (fixture: Awaited<ReturnType<typeof createFixture>>) => Promise<void>) => async () => {
  using fixture = await createFixture();
  const tooLong = sleep(600_000).then(() => Promise.reject(new Error("the test exceeded 600 s of virtual time")));
  await fixture.network.run(Promise.race([body(fixture), tooLong]));
};

Deno.test(
  "a lease is renewed until its block ends, and a contender that watches takes over without a read",
  withFixture(async ({ ann, bob, network, holder, store }) => {
    let next, fence;
    {
      await using lease = await ann.acquire("k", { value: "ann" });
      [fence, next] = [lease.fence, bob.acquire("k", { value: "bob" })];
      await sleep(30_010);
      assertEquals([holder(), lease.signal.aborted], ["ann", false]);
      network.nodes.B = (request) =>
        request.operation === "get" ? { result: "refused", reason: "busy" } : store.answer(request);
    }
    assert((await next).fence > fence && network.nowMs < 35_000);
    assertEquals(holder(), "bob");
  }),
);

Deno.test(
  "a partitioned holder stops after 0.6 ttl, and its late release does not affect the next holder",
  withFixture(async ({ ann, bob, network, holder, store }) => {
    const lease = await ann.acquire("k");
    network.nodes.A = silent;
    const next = bob.acquire("k", { value: "bob" });
    await aborted(lease.signal);
    assertEquals([network.nowMs, lease.signal.reason.message], [
      6000,
      'The lease "k" has ended: it was not renewed in time.',
    ]);
    await next;
    assertEquals(network.nowMs, 10_000);
    network.nodes.A = store.answer;
    await lease.release();
    assertEquals(holder(), "bob");
  }),
);

Deno.test(
  "a lease ends after host suspension or a blocked event loop, but not when the clock is set back",
  withFixture(async ({ ann, network, wall }) => {
    const { signal } = await ann.acquire("k");
    wall.aheadMs -= 3_600_000;
    await sleep(20_000);
    assert(!signal.aborted);
    wall.aheadMs += 60_000;
    await sleep(101);
    assert(signal.aborted);
    const lease = await ann.acquire("other");
    network.nowMs += 6000;
    assert(lease.signal.aborted);
  }),
);

Deno.test(
  "releasing a lease waits for an in-flight renewal",
  withFixture(async ({ ann, network, store, dropWriteResponses, holder }) => {
    const lease = await ann.acquire("k");
    network.nodes.A = dropWriteResponses;
    await sleep(3400);
    network.nodes.A = store.answer;
    await lease.release();
    assertEquals(holder(), null);
  }),
);

Deno.test(
  "aborting acquire() withdraws a pending claim but does not end a held lease",
  withFixture(async ({ ann, network, store, dropWriteResponses, holder }) => {
    const early = new AbortController();
    const late = new AbortController();
    network.nodes.A = dropWriteResponses;
    const waiting = ann.acquire("k", { value: "ann", signal: early.signal });
    await sleep(10);
    assertEquals(holder(), "ann");
    network.nodes.A = store.answer;
    early.abort(new Error("enough"));
    await assertRejects(() => waiting, Error, "enough");
    await assertRejects(() => ann.acquire("k", { signal: early.signal }), Error, "enough");
    assertEquals(holder(), null);
    const lease = await ann.acquire("k", { signal: late.signal });
    late.abort();
    assert(!lease.signal.aborted);
  }),
);

Deno.test(
  "terms() continues after a lost lease, and leaving the loop releases the current one",
  withFixture(async ({ ann, store, holder }) => {
    const fences = [];
    for await (const { fence, signal } of ann.terms("k")) {
      if (fences.push(fence) === 2) break;
      store.apply({ key: "k", value: null });
      await aborted(signal);
      assertStringIncludes(signal.reason.message, "the key changed while the lease was valid");
    }
    assert(fences[0]! < fences[1]!);
    assertEquals(holder(), null);
  }),
);

Deno.test(
  "aborting terms() signals the holder but renews the lease until the loop body ends",
  withFixture(async ({ ann, bob, holder }) => {
    const stop = new AbortController();
    let next;
    for await (const lease of ann.terms("k", { value: "ann", signal: stop.signal })) {
      next = bob.acquire("k");
      stop.abort();
      await sleep(25_000);
      assertEquals([holder(), lease.signal.aborted], ["ann", true]);
    }
    assert(await next);
  }),
);

Deno.test(
  "closing a client ends its leases, pending acquire() calls and terms() loops",
  withFixture(async ({ ann }) => {
    const lease = await ann.acquire("k");
    const waiting = ann.acquire("k");
    const loop = Array.fromAsync(ann.terms("k"));
    await sleep(10);
    ann.close();
    await assertRejects(() => waiting, LeaseError, "the client is closed");
    await assertRejects(() => ann.acquire("k"), LeaseError, "the client is closed");
    assertEquals([await loop, lease.signal.aborted], [[], true]);
  }),
);

Deno.test(
  "acquire() rejects when the lease can never be granted",
  withFixture(async ({ ann, network, store, holder }) => {
    for (const ttlMs of [10, NaN, Infinity]) {
      await assertRejects(() => ann.acquire("k", { ttlMs }), RangeError, "ttlMs");
    }
    await assertRejects(() => ann.acquire("k".repeat(1025)), RangeError, "1024 characters");
    await assertRejects(() => ann.acquire("*"), LeaseError, "is reserved");
    await assertRejects(() => ann.acquire("k", { value: "x".repeat(2e6) }), LeaseError, "is the limit");
    network.nodes.A = (request) => {
      if (request.operation === "propose") network.nowMs += 400;
      return store.answer(request);
    };
    await assertRejects(() => ann.acquire("k", { ttlMs: 1000 }), LeaseError, "a write takes 400 ms");
    assertEquals(holder(), null);
    network.nodes.A = () => ({ result: "refused", reason: "the state machine cannot read it", cause: "refused" });
    await assertRejects(() => ann.terms("k").next(), LeaseError, "cannot read it");
  }),
);

longTest(
  "under loss and outages, leases stay mutually exclusive and fencing tokens increase",
  withFixture(async ({ ann, bob, network, store }) => {
    const random = new Random(1, 1);
    for (const name of ["A", "B"]) {
      let cutUntilMs = 0;
      network.nodes[name] = (request) => {
        if (network.nowMs < cutUntilMs) return null;
        if (random.unit() < 0.02) cutUntilMs = network.nowMs + 4000 * random.unit();
        const answer = store.answer(request);
        return network.nowMs < cutUntilMs || random.unit() < 0.05 ? null : answer;
      };
    }
    const seen = { working: 0, fence: -1, terms: 0, lost: 0 };
    await Promise.all([ann, bob].map(async (client) => {
      for await (const { fence, signal } of client.terms("k", { ttlMs: 2000 })) {
        assert(++seen.working === 1 && fence > seen.fence);
        seen.fence = fence;
        await Promise.race([sleep(5000 * random.unit()), aborted(signal)]);
        if (signal.aborted) seen.lost++;
        // The work takes a third of the ttl to end.
        await sleep(666);
        seen.working--;
        if (++seen.terms >= 100) break;
      }
    }));
    assert(seen.lost > 0);
  }),
);

Deno.test(
  "timeoutMs limits the wait of acquire(), but not a held lease",
  withFixture(async ({ ann, bob, network }) => {
    const leases = [await ann.acquire("k", { timeoutMs: 100, value: "ann" }), await ann.acquire("l", { timeoutMs: 0 })];
    await assertRejects(() => bob.acquire("k", { timeoutMs: 0 }), LeaseError, '"ann" holds it');
    await assertRejects(() => bob.acquire("k", { timeoutMs: 2500 }), LeaseError, "2500 ms");
    network.nodes.B = silent;
    await assertRejects(() => bob.acquire("k", { timeoutMs: 2000 }), LeaseError, "has not answered");
    assertEquals([network.nowMs, ...leases.map(({ signal }) => signal.aborted)], [4500, false, false]);
  }),
);

Deno.test(
  "a claim that is confirmed long after timeoutMs is withdrawn",
  withFixture(async ({ ann, network, store, dropWriteResponses, holder }) => {
    network.nodes.A = dropWriteResponses;
    await assertRejects(() => ann.acquire("k", { value: "ann", ttlMs: 60_000, timeoutMs: 100 }), LeaseError);
    assertEquals(holder(), "ann");
    network.nodes.A = store.answer;
    await sleep(10_000);
    assertEquals(holder(), null);
  }),
);

Deno.test(
  "acquire() and terms() refuse a misspelt expiry, but take the options of other calls",
  withFixture(async ({ ann }) => {
    const names =
      "ttl ttlSeconds expiresIn ttlms ttl_ms ttlSecs ttlS ttlMillis ttlInMs expiresInMs expireSeconds expireAfter leaseTtl leaseMs";
    for (const name of names.split(" ")) {
      await assertRejects(() => ann.acquire("k", { [name]: 30 }), TypeError, name);
      await assertRejects(() => ann.terms("k", { [name]: 30 }).next(), TypeError, name);
    }
    const shared: object[] = [{ expect: null, lease: "l", timeoutMs: Infinity }, { ttl: 30, ttlMs: 30_000 }, {
      ttl: 0,
      cacheTtl: 1,
      throttle: 1,
    }];
    for (const options of shared) await (await ann.acquire("k", options)).release();
  }),
);

Deno.test(
  "terms() goes on waiting after timeoutMs",
  withFixture(async ({ ann, bob }) => {
    const lease = await ann.acquire("k");
    const terms = bob.terms("k", { timeoutMs: 1000 });
    const [{ done }] = await Promise.all([terms.next(), sleep(2500).then(() => lease.release())]);
    assertEquals(done, false);
    await terms.return();
  }),
);

Deno.test(
  "acquire() warns once if it waits beyond a misspelt timeout",
  withFixture(async ({ ann, bob }) => {
    const { warn } = console;
    const warnings = [] as string[];
    using _ = { [Symbol.dispose]: () => void (console.warn = warn) };
    console.warn = (text) => warnings.push(text);
    for (const name of ["waitMs", "timeout"]) {
      const held = await ann.acquire("k", { timeout: 100 } as object);
      const waiting = bob.acquire("k", { [name]: 500 });
      await sleep(1000);
      await held.release();
      await (await waiting).release();
    }
    assertEquals(warnings.map((text) => text.includes("option waitMs")), [true]);
  }),
);
