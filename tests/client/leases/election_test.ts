import type { ProposeOutcome } from "../../../src/client/client.ts";
import { Election, type ElectionStep } from "../../../src/client/leases/election.ts";
import { assert, assertEquals } from "../../assert.ts";
import { electionStorm, type StormOptions } from "./election_storm.ts";

const TTL_MS = 1000;
const chosen = (instanceNumber: number): ProposeOutcome => ({
  outcome: "chosen",
  instanceNumber,
  result: null,
  node: "A",
});
const notChosen: ProposeOutcome = { outcome: "not_chosen", reason: "", node: "A" };
const unknown: ProposeOutcome = { outcome: "unknown", reason: "", node: "A" };

function claim(instanceNumber: number): ElectionStep {
  return { kind: "try", condition: { expectInstance: instanceNumber }, timeoutMs: 5000 };
}

Deno.test("a holder keeps a ttl of 2 s although its writes take two or three round trips of 200 ms", () => {
  const election = new Election(2000);
  election.observed(null, 0);
  for (let nowMs = 0, instanceNumber = 1; instanceNumber < 20; instanceNumber++) {
    const step = election.next(nowMs);
    const sentAtMs = step.kind === "wait" ? step.untilMs : nowMs;
    nowMs = sentAtMs + (instanceNumber % 2 === 0 ? 610 : 410);
    election.tried({ outcome: "chosen", instanceNumber, result: null, node: "A" }, sentAtMs, nowMs);
    assertEquals(election.lease?.fence, 1);
  }
});

Deno.test("a contender claims the lease one ttl after it first observed the last write", () => {
  const election = new Election(TTL_MS);
  assertEquals(election.next(50), { kind: "look" });
  election.observed(7, 60);
  assertEquals(election.next(60), { kind: "wait", untilMs: 160 });
  for (let nowMs = 160; nowMs < 1060; nowMs += 100) {
    assertEquals(election.next(nowMs), { kind: "look" });
    election.observed(7, nowMs);
  }
  assertEquals(election.next(1059), { kind: "wait", untilMs: 1060 });
  assertEquals(election.next(1060), claim(7));
});

Deno.test("any write to the key restarts a contender's takeover timer", () => {
  const election = new Election(TTL_MS);
  election.observed(7, 0);
  election.observed(8, 900);
  assertEquals(election.next(1000), { kind: "look" });
  election.observed(8, 1880);
  assertEquals(election.next(1899), { kind: "wait", untilMs: 1900 });
  assertEquals(election.next(1900), claim(8));
});

Deno.test("a contender still makes its conditional claim after a failed read", () => {
  const election = new Election(TTL_MS);
  election.observed(7, 0);
  election.notObserved(950);
  assertEquals(election.next(1000), { kind: "wait", untilMs: 1050 });
  assertEquals(election.next(1050), claim(7));
});

Deno.test("a contender claims a missing key immediately", () => {
  const election = new Election(TTL_MS);
  election.observed(null, 5);
  assertEquals(election.next(5), { kind: "try", condition: { expect: null }, timeoutMs: 5000 });
});

Deno.test("a lease runs from when its write was sent, renews after a third of the ttl, and keeps its fencing token", () => {
  const election = new Election(TTL_MS);
  election.observed(null, 0);
  election.tried(chosen(3), 10, 90);
  assertEquals(election.lease, { fence: 3, instanceNumber: 3, stopAtMs: 610, killAtMs: 810 });
  const renewAtMs = 10 + TTL_MS / 3;
  assertEquals(election.next(90), { kind: "wait", untilMs: renewAtMs });
  const renewal = election.next(350);
  assertEquals(renewal, { kind: "try", condition: { expectInstance: 3 }, timeoutMs: 260 });
  election.tried(chosen(5), 350, 400);
  assertEquals(election.lease, { fence: 3, instanceNumber: 5, stopAtMs: 950, killAtMs: 1150 });
});

Deno.test("a renewal with an unknown outcome is retried until the lease expires", () => {
  const election = new Election(TTL_MS);
  election.tried(chosen(3), 0, 0);
  election.tried(unknown, 340, 350);
  assertEquals(election.next(350), { kind: "wait", untilMs: 450 });
  assertEquals(election.next(450).kind, "try");
  election.tried(unknown, 450, 590);
  assertEquals(election.next(590), { kind: "wait", untilMs: 600 });
  assert(election.lease !== null);
  election.next(600);
  assertEquals(election.lease, null);
});

Deno.test("a lease is lost after a failed condition, a late renewal or a slow claim", () => {
  const overtaken = new Election(TTL_MS);
  overtaken.tried(chosen(3), 0, 0);
  overtaken.tried(notChosen, 400, 410);
  assertEquals(overtaken.lease, null);
  assertEquals(overtaken.next(410), { kind: "wait", untilMs: 510 });
  assertEquals(overtaken.next(510), { kind: "look" });

  const late = new Election(TTL_MS);
  late.tried(chosen(3), 0, 0);
  late.tried(chosen(4), 590, 600);
  assertEquals(late.lease, null);

  const slow = new Election(TTL_MS);
  slow.tried(chosen(3), 0, 600);
  assertEquals([slow.lease, slow.next(600)], [null, claim(3)], "it writes again before it starts anything");
});

Deno.test("a resumed VM runs its command for at most 0.8 ttl, with a stale fencing token", () => {
  const paused = new Election(TTL_MS);
  const other = new Election(TTL_MS);
  paused.tried(chosen(3), 0, 10);
  other.observed(3, 20);
  assertEquals(other.next(20 + TTL_MS), claim(3));
  other.tried(chosen(9), 20 + TTL_MS, 30 + TTL_MS);
  // The paused VM's clock did not advance during the takeover.
  assertEquals(paused.next(10).kind, "wait", "the paused holder is unaware of the takeover");
  assert(paused.lease!.killAtMs - 10 <= 0.8 * TTL_MS && paused.lease!.fence < other.lease!.fence);
});

const DEFAULT_STORM: StormOptions = { seed: 0, ttlMs: TTL_MS, rates: [0.975, 1, 1.025] };

Deno.test("terms never overlap under 2.5 % clock drift, pauses, delay and loss", () => {
  let takeovers = 0;
  let narrowestMs = Infinity;
  for (let seed = 1; seed <= 300; seed++) {
    const { violations, terms, gapsMs } = electionStorm({ ...DEFAULT_STORM, seed });
    assertEquals(violations, [], `seed ${seed}`);
    takeovers += terms - 1;
    narrowestMs = Math.min(narrowestMs, ...gapsMs);
  }
  assert(takeovers > 1000, `${takeovers} takeovers`);
  // The margin left for slow hosts is 1 / 1.025 - 0.8 / 0.975 of the ttl.
  assert(narrowestMs > 0.155 * TTL_MS && narrowestMs < 0.2 * TTL_MS, `${narrowestMs} ms`);
});

Deno.test("election storms detect excessive drift, leases measured from the response, and ignored ttls", () => {
  const defects: Record<string, Partial<StormOptions>> = {
    "clocks off by 15 %": { rates: [0.85, 1, 1.15] },
    "leases from the answer": { leaseFromAnswer: true },
    "two ttls": { ttlsMs: [TTL_MS, 0.7 * TTL_MS, TTL_MS], ignoresTtl: true },
  };
  for (const [name, defect] of Object.entries(defects)) {
    const seeds = Array(300).keys();
    assert(seeds.some((seed) => electionStorm({ ...DEFAULT_STORM, ...defect, seed }).violations.length > 0), name);
  }
});

Deno.test("slow reads postpone a contender's takeover", () => {
  const stepAfter = (gapMs: number, nowMs: number) => {
    const election = new Election(10_000);
    election.observed(7, 0);
    election.excuse(gapMs);
    return election.next(nowMs).kind;
  };
  assertEquals([stepAfter(1200, 10_000), stepAfter(4000, 11_999), stepAfter(4000, 12_000)], ["try", "look", "try"]);
});

Deno.test("terms never overlap if hosts have different ttls and publish them", () => {
  let takeovers = 0;
  for (let seed = 1; seed <= 100; seed++) {
    const ttlsMs = [2, 0.3, 1].map((_, host, all) => TTL_MS * all[(host + seed) % all.length]!);
    const { violations, gapsMs } = electionStorm({ ...DEFAULT_STORM, seed, ttlsMs });
    assertEquals(violations, [], `seed ${seed}`);
    takeovers += gapsMs.length;
  }
  assert(takeovers > 200, `${takeovers} takeovers`);
});

Deno.test("a contender waits past its deadline for an elect that has stopped renewing, but not for a live library lock", () => {
  for (const [holder, stays] of [[{ ttlMs: 90_000 }, true], [{ ttlMs: 90_000, isLibrary: true }, false]] as const) {
    const election = new Election(2000);
    for (let nowMs = 0; nowMs <= 4000; nowMs += 200) election.observed(7, nowMs, false, holder);
    assertEquals(election.mustOutstay(4000, 4000), stays);
  }
});
