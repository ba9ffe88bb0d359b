import type { Random } from "../../../machine/define/random.ts";
import { LEASE_MS, NODES } from "../exercise_chain.ts";
import { forParts, type Goal } from "../goal.ts";
import { WITH_LEASE } from "../parts.ts";
import { crash, isolate, MASTER, type Plan, planOf, requests, seeded, type Step } from "../plan.ts";
import { leaseLearnedIn, originOf, type Problem, type Run, type RunEvent } from "../run.ts";
import { storm } from "../storms.ts";
import { describeTime, MARKS } from "../wording.ts";
import { ELECTED_MS, gapsAroundRenewal, MAX_DRIFT } from "./lease_gaps.ts";
import { enumerateOutages } from "./lease_outages.ts";
import { findLaggingNode, findLateAnswer, MINUTE_MS, needlessMessages, sentSince, slowest, tally } from "./shared.ts";

const FAILOVER_MS = 7000;
const STORM_SPAN_MS = 4 * LEASE_MS;

const clockRates = (random: Random) => NODES.map(() => 1 + random.pick([-MAX_DRIFT, MAX_DRIFT]));

function leaseStorm(random: Random, untilMs: number): Plan {
  const plan = storm(random, { spanMs: STORM_SPAN_MS, targets: [MASTER, ...NODES], untilMs });
  const steps = plan.steps.map((step) => step.kind === "request" ? { ...step, node: MASTER } : step);
  return { ...plan, steps, clockRates: clockRates(random) };
}

const masterOf = (run: Run) => run.masters.at(-1)?.node ?? null;

/** Returns the plan of a run, with a cut in place of the outage that began at this event. */
function withCutInstead({ plan, outages, nowMs }: Run, { node, atMs }: RunEvent): Plan {
  const replaced = outages.map((one) => one.node === node && one.atMs === atMs ? isolate(node, atMs, one.forMs) : one);
  return { ...plan, steps: [...plan.steps.filter((step) => !("forMs" in step)), ...replaced], untilMs: nowMs };
}

/** Explains two masters by when each could have begun to count the lease, and starts the story there. */
function explainOverlap(run: Run, violation: Problem, simulate: (plan: Plan) => Run): Problem {
  const { masters, events, nowMs } = run;
  // Leave a stale read as it is: it has its own hint, and involves only one master.
  if (violation.hint !== undefined) return violation;
  // After a pause, the node with the older lease may be the second to become master.
  const [learned, newer] = masters.slice(-2)
    .flatMap(({ node }) => events.findLast((event) => event.node === node && leaseLearnedIn(event) === node) ?? [])
    .sort((a, b) => a.instanceNumber! - b.instanceNumber!);
  if (learned === undefined || newer === undefined) return violation;
  const old = learned.node;
  const next = newer.node;
  const proposed = originOf(learned, events);
  const isSnapshot = (event: RunEvent) => event.notes.some((note) => note.kind === "caught_up");
  const reasons = events.filter((event) =>
    event.node === next && (event.kind === "restart" || isSnapshot(event) || leaseLearnedIn(event) === old)
  );
  // If two reasons to wait came close together, the node may have counted from the first.
  const heard = reasons.slice(-2).filter(({ atMs }) => atMs > reasons.at(-1)!.atMs - LEASE_MS / 4);
  const at = ({ atMs }: RunEvent) => `at ${Math.round(atMs)} ms`;
  const news = heard.map((event) => {
    if (event.kind === "restart") return `restarted ${at(event)}`;
    return `${isSnapshot(event) ? "caught up from a snapshot" : `learned a lease for ${old}`} ${at(event)}`;
  });
  const lastHeard = news.length > 0 ? `${next} ${news.join(", and ")}. ` : "";
  const outage = events.findLast((event) => event.node === old && event.kind === "note");
  // A missing timer explains the overlap only if the old lease has run out, and if the overlap needs the held timers.
  const hasRunOut = nowMs - learned.atMs >= LEASE_MS / (1 + MAX_DRIFT);
  const isAsleep = hasRunOut && outage?.kind === "note" &&
    [MARKS.pause[0], MARKS["late timers"][0]].some((mark) => mark === outage.label) &&
    simulate(withCutInstead(run, outage)).violation === null;
  return {
    ...(isAsleep &&
      { hint: `${old}'s timers could not fire, but its clock ran on. Does isMaster turn false in time without them?` }),
    text: `${old} learned its last lease ${at(learned)}. ${lastHeard}${violation.text}`,
    causes: [
      learned.index,
      ...isAsleep ? [outage.index] : [],
      ...heard.map(({ index }) => index),
      ...violation.causes ?? [],
    ],
    fromMs: Math.min(proposed.atMs, heard[0]?.atMs ?? Infinity),
  };
}

function missingMasterProblem(run: Run): Problem | null {
  if (masterOf(run) !== null) return null;
  const sinceMs = run.masters.at(-1)?.event.atMs ?? 0;
  const text = `No node was master from ${describeTime(sinceMs)} to ${describeTime(run.nowMs)}.`;
  return { text, fromMs: sinceMs - LEASE_MS / 2 };
}

/** Returns the time from the crash to the next master. */
function failoverMs({ masters }: Run): number {
  const gone = masters.findIndex(({ event }) => event.kind === "crash");
  return gone === -1 ? Infinity : (masters[gone + 1]?.event.atMs ?? Infinity) - masters[gone]!.event.atMs;
}

export const LEASE_GOALS: readonly Goal[] = forParts(WITH_LEASE, [
  {
    name: "one master",
    rule: "never two masters, under clock drift, partitions, pauses and restarts",
    hint:
      "The master must stop before anybody else can start. When did each begin to count, on which clock, and what has it missed or forgotten?",
    plans: enumerateOutages,
    // The kinds take turns, so that an answer which reaches the limit on work has met all of them.
    storms: (seed) =>
      [
        ...seeded(500, gapsAroundRenewal, seed),
        ...seeded(150, (random) => leaseStorm(random, 2 * STORM_SPAN_MS), seed),
      ].sort((a, b) => a.seed - b.seed),
    explain: explainOverlap,
  },
  {
    name: "finishes",
    rule: "after a storm there is a master again, and every node catches up",
    hint: "When a lease ends, no message arrives. Which timer wakes the node, also after a restart or a snapshot?",
    storms: (seed) => seeded(60, (random) => leaseStorm(random, 3 * MINUTE_MS), seed),
    isOver: (run) => run.nowMs > 2 * STORM_SPAN_MS && masterOf(run) !== null && run.lagging.length === 0,
    problem(run) {
      const behind = findLaggingNode(run);
      return missingMasterProblem(run) ??
        (behind && { ...behind, hint: "Does the chain still get every decision and every snapshot?" });
    },
  },
  {
    name: "recovers in time",
    rule: `a crashed master has a successor in ${FAILOVER_MS / 1000} s`,
    hint: "The others need to wait for one lease, and no longer.",
    plans: () =>
      seeded(20, (random) => {
        const steps = [crash(MASTER, ELECTED_MS + random.below(LEASE_MS))];
        return planOf(MINUTE_MS, steps, { clockRates: clockRates(random) });
      }),
    isOver: (run) => failoverMs(run) < Infinity,
    problem: (run) =>
      failoverMs(run) <= FAILOVER_MS ? null : missingMasterProblem(run) ?? {
        text: failoverMs(run) === Infinity
          ? `No node was master ${describeTime(ELECTED_MS)} after the start.`
          : `The next master came ${describeTime(failoverMs(run))} after the crash.`,
        fromMs: run.events.find(({ kind }) => kind === "crash")?.atMs ?? 0,
      },
    cost: { of: failoverMs, describe: describeTime },
  },
  {
    name: "stays master",
    rule: "no gap in a minute: idle, busy, or cut off for a second",
    hint: "Did the lease run out, or did the master give it up? It must renew early, even while clients keep it busy.",
    *plans() {
      const plan = (steps: readonly Step[], latencyMs = 5) => planOf(MINUTE_MS, steps, { latencyMs });
      yield plan([]);
      // Each value takes 100 ms, so the queue never empties.
      yield plan(requests(100, [MASTER], ELECTED_MS, 50), 50);
      for (let step = 0; step < 10; step++) yield plan([isolate(MASTER, ELECTED_MS + step * LEASE_MS / 10, 1000)]);
    },
    problem({ masters: [first, second] }) {
      if (first === undefined) return { text: "No node became master in a minute." };
      if (second === undefined) return null;
      const { atMs } = second.event;
      const text = `${first.node} did not crash, yet it was no longer master at ${describeTime(atMs)}.`;
      return { text, causes: [second.event.index], fromMs: atMs - LEASE_MS, untilMs: atMs };
    },
  },
  {
    name: "one round trip",
    rule: "a write at the master takes one round trip, or two behind a renewal",
    hint: "While its lease is fresh, the master proposes what super.nextEntry() returns.",
    plans: () => [planOf(ELECTED_MS + 5000, requests(20, [MASTER], ELECTED_MS, 200))],
    problem(run) {
      const problem = missingMasterProblem(run) ?? findLateAnswer(run, 20);
      return problem && { fromMs: run.requests.find(({ tookMs }) => (tookMs ?? Infinity) > 20)?.atMs ?? 0, ...problem };
    },
    cost: { of: (run) => missingMasterProblem(run) ? Infinity : slowest(run), describe: describeTime },
  },
  {
    name: "quiet when idle",
    rule: "at most 600 messages a minute",
    hint: "Each renewal is a decision, and costs 8 messages. Only the master needs to propose.",
    plans: () => [planOf(ELECTED_MS + MINUTE_MS, [])],
    problem(run) {
      const sent = sentSince(run, ELECTED_MS);
      return missingMasterProblem(run) ??
        (sent.length <= 600 ? null : needlessMessages(`An idle minute had ${tally(sent)}.`, sent, 0));
    },
    cost: {
      of: (run) => missingMasterProblem(run) ? Infinity : sentSince(run, ELECTED_MS).length,
      describe: (count) => `${count} a minute`,
    },
  },
]);
