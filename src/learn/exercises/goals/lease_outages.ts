// Enumerates the outages of exercise 5: a pause, a cut and a restart of each node, alone and in pairs, at every message
// of an election and of a renewal, in each of the baselines. Each answer sends at its own times, so
// the moments are read from its own runs.
import { Random } from "../../../machine/define/random.ts";
import { LEASE_MS, NODES } from "../exercise_chain.ts";
import { canOverlap, isolate, MASTER, type OutageStep, type Plan } from "../plan.ts";
import { leaseLearnedIn, originOf, type Run, type RunEvent } from "../run.ts";
import { type Baseline, BASELINES } from "./lease_baselines.ts";

/** How long before or after a message an outage begins. A message takes 1 ms. */
const OFFSET_MS = 0.5;
/** A restart ends before the next message arrives. A slow one is a pair: a cut, and a restart. */
const RESTART_MS = 0.25;
/**
 * The lengths of a pause or a cut: one message, less than a retransmission, fractions of a lease, and more than one.
 */
const DURATIONS_MS = [1, 50, ...[0.1, 0.3, 0.5, 0.6, 0.7, 0.8, 0.9, 1.3, 1.8].map((share) => share * LEASE_MS)];
/** Enough time for a prepare, an accept and a snapshot with their replies, and too little for a retransmission. */
const EXCHANGE_MS = 10;
/** How long a run continues after its outages have ended, so that a successor can be elected. */
const SUCCESSION_MS = 1.5 * LEASE_MS;

/** A baseline that begins after the first election runs only one in this many of its pairs, to keep grading quick. */
const LATE_PAIR_STRIDE = 3;

/** An outage whose length is still open. */
type Onset = Omit<OutageStep, "forMs">;

/** Yields the single outages of every length, and then the pairs. */
export function* enumerateOutages(simulate: (plan: Plan) => Run): Iterable<Plan> {
  const random = new Random(1);
  const ordered = BASELINES.flatMap((baseline, turn) => {
    const run = simulate(baseline.plan);
    const onsets = electionAndRenewal(run, baseline).flatMap((fromMs) => onsetsFrom(fromMs, run, baseline.master));
    // Each baseline gets a third of the lengths of an onset. Three that differ in their master get all between them.
    return onsets.flatMap((onset, index) =>
      lengthsOf(onset).map((forMs, share) => ({ baseline, first: { ...onset, forMs }, share }))
        .filter(({ first, share }) => (index + share + turn) % NODES.length === 0 && fits(first, run))
    );
  });
  // An answer with frequent timers may reach the limit on work. Shuffling gives it a fair sample of every baseline.
  const singles = random.shuffled(ordered);
  for (const { baseline, first } of singles) yield endingWithCut(baseline, [first]);
  for (const { baseline, first, share } of singles) {
    const alone = simulate(planWith(baseline, [first], endOf(first)));
    if (alone.violation !== null || alone.thrown !== null) yield alone.plan;
    for (const [index, second] of onsetsAfter(first, alone, baseline.master).entries()) {
      // All lengths for all pairs would take minutes, so each length of the first outage gets a share of the pairs.
      if (index % lengthsOf(first).length !== share && !forgetsProposal(first, second, baseline.master)) continue;
      const outage = { ...second, forMs: random.pick(lengthsOf(second)) };
      if (baseline.fromMs > 0 && random.below(LATE_PAIR_STRIDE) > 0) continue;
      if (fits(outage, alone)) yield endingWithCut(baseline, [first, outage]);
    }
  }
}

/** Whether an outage can be added to a run, so that neither it nor one of the run's own is skipped. */
function fits(outage: OutageStep, run: Run): boolean {
  return run.outages.every((other) => !prevents(other, outage) && !prevents(outage, other));
}

/** Whether the simulation would skip `later`, because it begins during `earlier`. */
function prevents(earlier: OutageStep, later: OutageStep): boolean {
  const isDuring = later.node === earlier.node && later.atMs >= earlier.atMs && later.atMs <= endOf(earlier);
  return isDuring && !canOverlap(earlier.kind, later.kind);
}

/**
 * Whether the master restarts during its own outage. Such a pair runs with every length, because it matters whether the
 * replies to the forgotten proposal arrive before or after the master proposes again.
 */
function forgetsProposal(first: OutageStep, second: Onset, master: string): boolean {
  return first.node === master && second.node === master && second.kind === "crash" && second.atMs < endOf(first);
}

/** Returns when the master began to ask for its first two leases. */
function electionAndRenewal({ events }: Run, { fromMs }: Baseline): number[] {
  const grants = events.filter((event) => event.atMs >= fromMs && leaseLearnedIn(event) === event.node);
  return grants.slice(0, 2).map((grant) => originOf(grant, events).atMs);
}

/** Returns every outage that can begin before, between or after the messages of the exchange at `fromMs`. */
function onsetsFrom(fromMs: number, run: Run, master: string): Onset[] {
  const exchange = run.events.filter(({ atMs }) => atMs >= fromMs && atMs < fromMs + EXCHANGE_MS);
  const sending = exchange.filter(({ sent }) => sent.length > 0);
  const around = (kind: Onset["kind"], node: string, events: readonly RunEvent[]) =>
    momentsAround(events).map((atMs) => ({ kind, node, atMs }));
  // List the master first, so that an index has the same meaning whichever node that is.
  const onsets = [master, ...NODES.filter((name) => name !== master)].flatMap((node) => {
    // A cut loses whatever is sent during it. A pause or a restart differs only between the node's own events.
    const own = exchange.filter((event) => event.node === node && (event.kind === "message" || event.sent.length > 0));
    return [...around("isolate", node, sending), ...around("pause", node, own), ...around("crash", node, own)];
  });
  // Unlike a pause, a stall lets the master retry before the replies to its first attempt arrive.
  return [...onsets, ...around("stall", master, sending)];
}

/** Returns the outages in the rest of the exchange that `first` has disturbed, and in the first one after its end. */
function onsetsAfter(first: OutageStep, run: Run, master: string): Onset[] {
  const nextMs = run.sendings.find(({ atMs, type }) => atMs >= endOf(first) && type !== "sync")?.atMs ?? Infinity;
  const starts = nextMs < first.atMs + EXCHANGE_MS ? [first.atMs] : [first.atMs, nextMs];
  return starts.flatMap((fromMs) => onsetsFrom(fromMs, run, master));
}

/** Returns a time before each of the events, and one after the last. */
function momentsAround(events: readonly RunEvent[]): number[] {
  const times = [...new Set(events.map(({ atMs }) => atMs))];
  return [...times.map((atMs) => Math.max(0, atMs - OFFSET_MS)), ...times.slice(-1).map((atMs) => atMs + OFFSET_MS)];
}

function lengthsOf({ kind }: Onset): readonly number[] {
  return kind === "crash" ? [RESTART_MS] : DURATIONS_MS;
}

function endOf({ atMs, forMs }: OutageStep): number {
  return atMs + forMs;
}

/**
 * Cuts the master off for good as the last outage ends. Otherwise its next renewal would repair a lease that somebody
 * has miscounted, before a successor could reveal the mistake.
 */
function endingWithCut(baseline: Baseline, outages: readonly OutageStep[]): Plan {
  const cutMs = Math.max(...outages.map(endOf));
  // Name the node if possible, because one that is about to learn its lease is not master yet.
  const isReplaced = outages.some(({ node, forMs }) => node === baseline.master && forMs > LEASE_MS);
  return planWith(baseline, [...outages, isolate(isReplaced ? MASTER : baseline.master, cutMs, Infinity)], cutMs);
}

function planWith({ plan }: Baseline, outages: readonly OutageStep[], lastMs: number): Plan {
  return { ...plan, steps: [...plan.steps, ...outages], untilMs: lastMs + SUCCESSION_MS };
}
