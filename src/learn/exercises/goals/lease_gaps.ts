// Storms for exercise 5 that vary the gaps between a follower's reasons to wait: renewals, restarts and snapshots.
import type { Random } from "../../../machine/define/random.ts";
import { LEASE_MS, NODES } from "../exercise_chain.ts";
import {
  after,
  crash,
  isolate,
  type OutageStep,
  pause,
  type Plan,
  planOf,
  request,
  type RequestStep,
  stall,
  type Step,
} from "../plan.ts";

/** The largest drift of a clock, as the starter file states it. */
export const MAX_DRIFT = 0.025;
/** By then there is a master, even if all nodes wait out a lease after they start. */
export const ELECTED_MS: number = 2 * LEASE_MS;

/** Returns a plan with the least margin: the master's clock is slow, the others' fast, and messages take 1 ms. */
export function withSlowMaster(master: string, steps: readonly Step[]): Plan {
  const clockRates = NODES.map((name) => name === master ? 1 - MAX_DRIFT : 1 + MAX_DRIFT);
  // The fast nodes start late, or one of them would win the first election.
  const lateStart = NODES.filter((name) => name !== master).map((name) => crash(name, 0, 600));
  return planOf(ELECTED_MS + 3 * LEASE_MS, [...lateStart, ...steps], { latencyMs: 1, clockRates, isStorm: true });
}

/** Draws gaps of every order of magnitude, but mostly short ones, because a small mistake shows only in those. */
function gapMs(random: Random, minMs: number, maxMs: number): number {
  return Math.round(minMs * (maxMs / minMs) ** (random.unit() ** 2));
}

/**
 * A follower begins to wait some time before the master's last renewal, and must begin again after it. Then the master
 * is cut off. All times count from the accept of the previous renewal.
 */
export function gapsAroundRenewal(random: Random): Plan {
  const [master, follower] = random.shuffled(NODES) as [string, string];
  let writes = 0;
  const write = (atMs: number) => request(writes++, master, atMs);
  // Each gives the follower a reason to wait at `atMs`, after a renewal that was proposed at `fromMs`.
  const reasons: ((fromMs: number, atMs: number) => (OutageStep | RequestStep)[])[] = [
    // It learns that renewal.
    (fromMs, atMs) => [pause(follower, fromMs, atMs - fromMs)],
    // It restarts.
    (_, atMs) => [crash(follower, atMs - 1, 1)],
    // It has missed one write, and the next makes it ask for a snapshot.
    (fromMs, atMs) => [
      isolate(follower, fromMs, 5),
      write(fromMs + 2),
      pause(follower, fromMs + 6, atMs - fromMs - 6),
      write(fromMs + 6),
    ],
  ];
  // Each answer renews at its own pace. Holding back the master's timers until that is overdue fixes the moment.
  const renewalMs = Math.round(random.between(0.75, 0.9) * LEASE_MS);
  const lastMs = renewalMs + (random.chance(0.5) ? 7 : gapMs(random, 7, LEASE_MS / 5));
  const steps: (OutageStep | RequestStep)[] = [
    { kind: "late timers", node: master, atMs: 0, forMs: renewalMs },
    ...random.pick(reasons)(0, renewalMs - gapMs(random, 15, LEASE_MS / 2)),
    ...random.pick(reasons)(renewalMs, lastMs),
    isolate(master, lastMs + 10, 3 * LEASE_MS),
  ];
  if (random.chance(0.6)) {
    // A generous timer would hide a wait that is too short. So the follower learns a write just before the lease ends,
    // which makes the chain ask it for an entry. The master may have allowed for the drift of no, one or both clocks.
    const endMs = renewalMs + LEASE_MS * (1 - random.pick([0, 1, 2, 2]) * MAX_DRIFT) / (1 - MAX_DRIFT);
    const stallMs = lastMs + 4;
    steps.push(stall(follower, stallMs, endMs - gapMs(random, 5, 50) - stallMs), write(stallMs + 1));
  }
  return withSlowMaster(master, steps.map((step) => after("accept", step.atMs, { ...step, atMs: ELECTED_MS })));
}
