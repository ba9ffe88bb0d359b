// Leases of programs. Each client asks its own node, so that a test can cut it off.
import { LeaseError } from "../../../src/client/client.ts";
import { Random } from "../../../src/machine/random.ts";
import { platform } from "../../../src/platform/platform.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "../../assert.ts";
import { KeptValues } from "../kept_values.ts";
import { type Script, silent, VirtualNetwork } from "../virtual.ts";

const pass = (ms: number) => new Promise<void>((resolve) => platform.startTimer(ms, resolve));
const aborted = (signal: AbortSignal) => new Promise((resolve) => signal.addEventListener("abort", resolve));

async function scene() {
  const kept = new KeptValues();
  const network = new VirtualNetwork({ A: kept.answer, B: kept.answer });
  const [ann, bob] = [await network.client("A"), await network.client("B")];
  const wall = { aheadMs: 0 };
  const { now } = Date;
  Date.now = () => network.nowMs + wall.aheadMs;
  /** Node A applies proposals, but its answers to them are lost. */
  const mute: Script = (request) => {
    const answer = kept.answer(request);
    return request.operation === "propose" ? null : answer;
  };
  return {
    ...{ kept, network, ann, bob, wall, mute, holder: () => kept.values.read("k") },
    [Symbol.dispose]() {
      for (const part of [ann, bob, network]) part[Symbol.dispose]();
      Date.now = now;
    },
  };
}

const play = (story: (parts: Awaited<ReturnType<typeof scene>>) => Promise<void>) => async () => {
  using parts = await scene();
  const tooLong = pass(600_000).then(() => Promise.reject(new Error("the story does not end")));
  await parts.network.run(Promise.race([story(parts), tooLong]));
};

Deno.test(
  "a lease is renewed until its block ends, and a contender that watches takes over without a read",
  play(async ({ ann, bob, network, holder, kept }) => {
    let next, fence;
    {
      await using lease = await ann.acquire("k", { value: "ann" });
      [fence, next] = [lease.fence, bob.acquire("k", { value: "bob" })];
      await pass(30_010);
      assertEquals([holder(), lease.signal.aborted], ["ann", false]);
      network.nodes.B = (request) =>
        request.operation === "get" ? { result: "refused", reason: "busy" } : kept.answer(request);
    }
    assert((await next).fence > fence && network.nowMs < 35_000);
    assertEquals(holder(), "bob");
  }),
);

Deno.test(
  "a holder that is cut off stops after 0.6 ttl, and its late release leaves the next holder alone",
  play(async ({ ann, bob, network, holder, kept }) => {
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
    network.nodes.A = kept.answer;
    await lease.release();
    assertEquals(holder(), "bob");
  }),
);

Deno.test(
  "a lease ends if the machine has slept or the program was busy, but not if the clock is set back",
  play(async ({ ann, network, wall }) => {
    const { signal } = await ann.acquire("k");
    wall.aheadMs -= 3_600_000;
    await pass(20_000);
    assert(!signal.aborted);
    wall.aheadMs += 60_000;
    await pass(101);
    assert(signal.aborted);
    const lease = await ann.acquire("other");
    network.nowMs += 6000;
    assert(lease.signal.aborted);
  }),
);

Deno.test(
  "a release waits for the renewal that is under way",
  play(async ({ ann, network, kept, mute, holder }) => {
    const lease = await ann.acquire("k");
    network.nodes.A = mute;
    await pass(3400);
    network.nodes.A = kept.answer;
    await lease.release();
    assertEquals(holder(), null);
  }),
);

Deno.test(
  "the signal of acquire ends the wait and takes back a claim, but ends no lease",
  play(async ({ ann, network, kept, mute, holder }) => {
    const [early, late] = [new AbortController(), new AbortController()];
    network.nodes.A = mute;
    const waiting = ann.acquire("k", { value: "ann", signal: early.signal });
    await pass(10);
    assertEquals(holder(), "ann");
    network.nodes.A = kept.answer;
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
  "terms go on after a lost lease, and leaving the loop releases the last one",
  play(async ({ ann, kept, holder }) => {
    const fences = [];
    for await (const { fence, signal } of ann.terms("k")) {
      if (fences.push(fence) === 2) break;
      kept.apply({ key: "k", value: "by hand" });
      await aborted(signal);
      assertStringIncludes(signal.reason.message, "decided the value");
    }
    assert(fences[0]! < fences[1]!);
    assertEquals(holder(), null);
  }),
);

Deno.test(
  "the signal of terms asks the work to end, and the lease lasts until it has",
  play(async ({ ann, bob, holder }) => {
    const stop = new AbortController();
    let next;
    for await (const lease of ann.terms("k", { value: "ann", signal: stop.signal })) {
      next = bob.acquire("k");
      stop.abort();
      await pass(25_000);
      assertEquals([holder(), lease.signal.aborted], ["ann", true]);
    }
    assert(await next);
  }),
);

Deno.test(
  "closing a client ends its leases, its waits and its loops",
  play(async ({ ann }) => {
    const lease = await ann.acquire("k");
    const [waiting, loop] = [ann.acquire("k"), Array.fromAsync(ann.terms("k"))];
    await pass(10);
    ann.close();
    await assertRejects(() => waiting, LeaseError, "the client is closed");
    await assertRejects(() => ann.acquire("k"), LeaseError, "the client is closed");
    assertEquals([await loop, lease.signal.aborted], [[], true]);
  }),
);

Deno.test(
  "nobody waits for a lease that can never come",
  play(async ({ ann, network, kept, holder }) => {
    for (const ttlMs of [10, NaN, Infinity]) {
      await assertRejects(() => ann.acquire("k", { ttlMs }), RangeError, "ttlMs");
    }
    await assertRejects(() => ann.acquire("k".repeat(201)), RangeError, "200 characters");
    await assertRejects(() => ann.acquire("*"), LeaseError, "a named value");
    await assertRejects(() => ann.acquire("k", { value: "x".repeat(1e6) }), LeaseError, "is the limit");
    network.nodes.A = (request) => {
      if (request.operation === "propose") network.nowMs += 400;
      return kept.answer(request);
    };
    await assertRejects(() => ann.acquire("k", { ttlMs: 1000 }), LeaseError, "a write takes 400 ms");
    assertEquals(holder(), null);
    network.nodes.A = () => ({ result: "refused", reason: 'the state machine cannot read "k": k is no query' });
    await assertRejects(() => ann.terms("k").next(), LeaseError, "without --node");
  }),
);

Deno.test(
  "with lost messages and outages, two programs never work at once, and fences grow",
  play(async ({ ann, bob, network, kept }) => {
    const random = new Random(1, 1);
    for (const name of ["A", "B"]) {
      let cutUntilMs = 0;
      network.nodes[name] = (request) => {
        if (network.nowMs < cutUntilMs) return null;
        if (random.unit() < 0.02) cutUntilMs = network.nowMs + 4000 * random.unit();
        const answer = kept.answer(request);
        return network.nowMs < cutUntilMs || random.unit() < 0.05 ? null : answer;
      };
    }
    const seen = { working: 0, fence: -1, terms: 0, lost: 0 };
    await Promise.all([ann, bob].map(async (client) => {
      for await (const { fence, signal } of client.terms("k", { ttlMs: 2000 })) {
        assert(++seen.working === 1 && fence > seen.fence);
        seen.fence = fence;
        await Promise.race([pass(5000 * random.unit()), aborted(signal)]);
        if (signal.aborted) seen.lost++;
        // The work takes a third of the ttl to end.
        await pass(666);
        seen.working--;
        if (++seen.terms >= 100) break;
      }
    }));
    assert(seen.lost > 0);
  }),
);
