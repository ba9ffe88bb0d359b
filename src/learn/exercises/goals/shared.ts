// The goals and measurements that several exercises have in common.
import type { Random } from "../../../machine/define/random.ts";
import { NODES } from "../exercise_chain.ts";
import type { GoalDefinition } from "../goal.ts";
import { crash, FIVE_NODES, type Plan, planOf, request, requests, seeded } from "../plan.ts";
import type { Problem, Request, Run, Sending } from "../run.ts";
import { lateVotes, splitVote, storm, succession, threeVotes, withEmptyValue } from "../storms.ts";
import { describeEntry, describeTime } from "../wording.ts";

export const MINUTE_MS = 60_000;
const STORM_SPAN_MS = 600;

/** Returns the goal "safe". Some of its storms run on `nodes`, and the others on three nodes. */
export function safe(storms: number, hint: string, nodes: readonly string[] = NODES): GoalDefinition {
  const weather = { spanMs: STORM_SPAN_MS, untilMs: 4000 };
  const draw = (random: Random): Plan => {
    const share = random.unit();
    if (share < 0.3) return storm(random, weather);
    if (share < 0.4) return storm(random, { ...weather, nodes });
    if (share < 0.7) return splitVote(random, weather.untilMs);
    if (share < 0.94) return succession(random, nodes);
    return share < 0.97 && nodes === FIVE_NODES ? threeVotes(random) : lateVotes(random);
  };
  return {
    name: "safe",
    rule: "no instance chooses two values, whatever is lost, late or restarted",
    hint,
    storms: (seed) =>
      seeded(storms, (random) => random.chance(0.2) ? withEmptyValue(random, draw(random)) : draw(random), seed),
    isOver: isSettled,
  };
}

export function finishes(hint: string): GoalDefinition {
  const weather = { spanMs: STORM_SPAN_MS, untilMs: 3 * MINUTE_MS };
  return {
    name: "finishes",
    rule: "after a storm, every client gets its answer and every node learns it",
    hint,
    storms: (seed) => seeded(300, (random) => storm(random, weather), seed),
    isOver: isSettled,
    problem: (run) => findUnansweredRequest(run) ?? findLaggingNode(run),
  };
}

/** Returns the goal in which two nodes propose at once. The third is down, so each proposer needs the other's vote. */
export function survivesDuel(hint: string): GoalDefinition {
  const roundTrips = (run: Run) => slowest(run) / Math.max(2 * run.plan.latencyMs, 50);
  return {
    name: "survives a duel",
    rule: "two nodes that propose at once both finish in 60 round trips, of up to 1.2 s",
    hint,
    *plans(): Iterable<Plan> {
      for (const latencyMs of [25, 100, 300, 600]) {
        yield* seeded(10, (random) => {
          const steps = [crash("C", 0), request(0, "A", 0), request(1, "B", random.below(2) * random.below(latencyMs))];
          return planOf(60 * 2 * latencyMs, steps, { latencyMs });
        });
      }
    },
    isOver: ({ requests }) => requests.length === 2 && requests.every(({ tookMs }) => tookMs !== null),
    problem: findUnansweredRequest,
    cost: { of: roundTrips, describe: (count) => `${Math.ceil(count)} round trips` },
  };
}

/** Measures a client at A that writes now and then, on a fast and on a slower network that lose nothing. */
export function messagesPerDecision(limit: number, hint: string): GoalDefinition {
  const count = 10;
  const fromMs = 1000;
  const everyMs = 400;
  // The first value is left out, because it always needs a prepare.
  const perDecision = (run: Run) => sentSince(run, fromMs + everyMs).length / (count - 1);
  const plan = (latencyMs: number) =>
    planOf(fromMs + count * everyMs, requests(count, ["A"], fromMs, everyMs), { latencyMs });
  return {
    name: "messages per decision",
    rule: `at most ${limit}, when nothing is lost and a round trip takes up to 80 ms`,
    hint,
    plans: () => [plan(5), plan(40)],
    problem: (run) =>
      findUnansweredRequest(run) ?? (perDecision(run) <= limit ? null : {
        text: `${count - 1} decisions took ${tally(sentSince(run, fromMs + everyMs))}.`,
        fromMs: fromMs + everyMs,
        untilMs: fromMs + 2 * everyMs - 1,
      }),
    cost: {
      of: (run) => findUnansweredRequest(run) ? Infinity : perDecision(run),
      describe: (cost) => cost.toFixed(1),
    },
  };
}

/** Whether all steps of a storm are past, all clients answered and all nodes up to date. */
function isSettled(run: Run): boolean {
  return run.nowMs > 2 * STORM_SPAN_MS + 200 && firstUnanswered(run) === undefined && run.lagging.length === 0;
}

function firstUnanswered(run: Run): Request | undefined {
  return run.requests.find(({ tookMs, isAbandoned }) => tookMs === null && !isAbandoned);
}

export function findUnansweredRequest(run: Run): Problem | null {
  const request = firstUnanswered(run);
  if (request === undefined) return null;
  const { node, value, atMs } = request;
  const last = run.sendings.findLast(({ type }) => type !== "sync");
  const activity = last === undefined
    ? "No node sent a prepare."
    : last.atMs < (atMs + run.nowMs) / 2
    ? `Paxos sent nothing after ${describeTime(last.atMs)}.`
    : `Meanwhile the nodes sent ${tally(sentSince(run, atMs))}.`;
  const waited = describeTime(run.nowMs - atMs);
  return { text: `${node}'s client still waited for ${describeEntry(value)} after ${waited}. ${activity}` };
}

export function findLaggingNode({ lagging: [node], chosenCount, nowMs }: Run): Problem | null {
  if (node === undefined) return null;
  return { text: `At ${describeTime(nowMs)}, ${node} had still not learned what instance ${chosenCount - 1} chose.` };
}

/** Returns how long the slowest answer took. */
export function slowest(run: Run, among: readonly Request[] = run.requests): number {
  return Math.max(0, ...among.map(({ tookMs, isAbandoned }) => isAbandoned ? 0 : tookMs ?? Infinity));
}

/** Returns a problem if a client has waited longer than the limit. */
export function findLateAnswer(run: Run, limitMs: number, among: readonly Request[] = run.requests): Problem | null {
  const request = among.find(({ tookMs }) => tookMs !== null && tookMs > limitMs);
  if (request === undefined) return findUnansweredRequest(run);
  const { node, value, atMs, tookMs } = request;
  const limit = describeTime(limitMs);
  const text = `${node}'s client waited ${describeTime(tookMs!)} for ${describeEntry(value)}; the limit is ${limit}.`;
  return { text, untilMs: atMs + tookMs! };
}

export function sentSince({ sendings }: Run, fromMs: number): Sending[] {
  return sendings.filter(({ atMs }) => atMs >= fromMs);
}

/** Returns a text such as "12 messages (4 prepare, 8 nack)". */
export function tally(sendings: readonly Sending[]): string {
  const types = [...Map.groupBy(sendings, ({ type }) => type)].map(([type, { length }]) => `${length} ${type}`);
  return `${sendings.length} ${sendings.length === 1 ? "message" : "messages"} (${types.join(", ")})`;
}

/** Returns a problem that points to the event which sent the first of these messages. */
export function needlessMessages(text: string, [first]: readonly Sending[], leadMs: number): Problem {
  return { text, causes: [first!.sentBy], fromMs: first!.atMs - leadMs, untilMs: first!.atMs + 100 };
}
