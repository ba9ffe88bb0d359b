// The goals of exercise 2 about backoff. Each needs several duels to be judged.
import { type ProposalId, sameProposalId } from "../../../paxos/instance/proposal_id.ts";
import { NODES } from "../exercise_chain.ts";
import type { GoalDefinition } from "../goal.ts";
import { after, crash, isolate, type Plan, planOf, request, seeded, type Step } from "../plan.ts";
import type { Run, RunEvent } from "../run.ts";
import { describeTime } from "../wording.ts";
import { findLateAnswer, MINUTE_MS, slowest } from "./shared.ts";

const ROUNDS = 15;
const ROUND_MS = 10_000;
/** Enough uncontested decisions for a backoff that shrinks gradually. */
const CALM_DECISIONS = 100;
/** Enough time, in rounds, for a backoff that expires. */
const CALM_ROUNDS = 12;
const LAST_ROUND = ROUNDS + CALM_ROUNDS;
/**
 * Higher than the limit of "recovers in time", so that only a backoff that has grown exceeds it, and not a long first
 * wait.
 */
const LIMIT_MS = 750;

/** C prepares while the node is cut off, and crashes. So the node's next prepare is refused once. */
function refusal(node: string, round: number): Step[] {
  const atMs = round * ROUND_MS;
  return [
    isolate(node, atMs, 490),
    after("prepare", 1, crash("C", atMs, 0.7 * ROUND_MS)),
    request(3 * round + 1, "C", atMs),
    request(3 * round, node, atMs + 500),
    // This shows C which ID it has to beat in the next round.
    request(3 * round + 2, node, atMs + 0.9 * ROUND_MS),
  ];
}

function contestThenCalm(): Plan {
  const contest = Array.from({ length: ROUNDS }, (_, round) => refusal("A", round)).flat();
  const calmRequest = (i: number) => request(3 * (LAST_ROUND + 1) + i, "A", ROUNDS * ROUND_MS + i * 1000);
  const calm = Array.from({ length: CALM_DECISIONS }, (_, i) => calmRequest(i));
  return planOf((LAST_ROUND + 2) * ROUND_MS, [...contest, ...calm, ...refusal("A", LAST_ROUND)]);
}

const lastRound = ({ requests }: Run) => requests.filter(({ atMs }) => atMs >= LAST_ROUND * ROUND_MS);

export const RESETS_BACKOFF: GoalDefinition = {
  name: "resets its backoff",
  rule: `after ${ROUNDS} contested instances and ${CALM_DECISIONS} calm ones, a nack costs at most ${LIMIT_MS} ms`,
  hint: "A long wait suits the duel that caused it. What should a new instance begin with?",
  plans: () => [contestThenCalm()],
  problem(run) {
    const problem = findLateAnswer(run, LIMIT_MS, lastRound(run));
    if (problem?.untilMs === undefined) return problem;
    const waited = describeTime(run.requests[1]!.tookMs ?? 0);
    const text = `${problem.text} After the first nack of the run, it had waited ${waited}.`;
    const retry = attempts(run).findLast(({ event }) => event.atMs <= problem.untilMs!);
    return { ...problem, text, fromMs: LAST_ROUND * ROUND_MS, causes: retry === undefined ? [] : [retry.event.index] };
  },
  cost: { of: (run) => slowest(run, lastRound(run)), describe: describeTime },
};

/** A prepare under a new ID. */
interface Attempt {
  readonly id: ProposalId;
  readonly event: RunEvent;
  /** The time since the node's previous attempt was first refused, or else since it began. */
  readonly waitMs: number;
  refusedAtMs?: number;
}

function attempts({ events }: Run): Attempt[] {
  const found: Attempt[] = [];
  for (const event of events) {
    const received = event.kind === "message" && !event.isLost ? [event.message] : [];
    for (const message of [...received, ...event.sent]) {
      if (!("proposalId" in message) || message.proposalId.node !== event.node) continue;
      const last = found.findLast(({ id }) => id.node === event.node);
      if (last !== undefined && sameProposalId(last.id, message.proposalId)) {
        if (message.type === "nack") last.refusedAtMs ??= event.atMs;
      } else if (message.type === "prepare") {
        const waitMs = event.atMs - (last?.refusedAtMs ?? last?.event.atMs ?? 0);
        found.push({ id: message.proposalId, event, waitMs });
      }
    }
  }
  return found;
}

/**
 * Whether the runs differ in any wait, comparing the same attempt of the node with the same role in the same scenario.
 */
function waitsDiffer(runs: readonly Run[]): boolean {
  const waits = runs.flatMap((run) =>
    run.requests.slice(0, 2).flatMap(({ node }, role) => {
      const own = attempts(run).filter(({ id }) => id.node === node);
      return own.map(({ waitMs }, nth) => ({ waitMs, place: `${run.plan.latencyMs} ${role} ${nth}` }));
    })
  );
  const places = [...Map.groupBy(waits, ({ place }) => place).values()];
  return places.some((alike) => alike.some(({ waitMs }) => Math.abs(waitMs - alike[0]!.waitMs) >= 1));
}

/**
 * Repeats a refusal and a long duel, with other random numbers and other nodes. Any difference in the waits meets the
 * goal, so an answer may begin with a fixed wait, or break the tie by the nodes' names.
 */
export const VARIES_BACKOFF: GoalDefinition = {
  name: "varies its backoff",
  rule: "refused proposers do not all wait equally long",
  hint:
    "Rivals with the same schedule collide until their waits outgrow the network's delay. Chance can part them in any round.",
  *plans() {
    for (const node of ["A", "B"]) yield* seeded(4, () => planOf(ROUND_MS, refusal(node, 0)));
    for (const down of NODES) {
      const rivals = NODES.filter((name) => name !== down).map((name, index) => request(index, name, 0));
      yield* seeded(4, () => planOf(MINUTE_MS, [crash(down, 0), ...rivals], { latencyMs: 600 }));
    }
  },
  isOver: (run) => run.chosenCount > 0,
  compare(runs) {
    if (waitsDiffer(runs)) return null;
    // The first two attempts are those of the rival and of the refused node.
    const retry = attempts(runs[0]!)[2];
    if (retry === undefined) return { text: "A never tried again." };
    const text = `A tried again after ${describeTime(retry.waitMs)}. In ${runs.length} runs with refusals and duels, ` +
      "neither other random numbers nor another node changed any wait.";
    return { text, causes: [retry.event.index], untilMs: retry.event.atMs };
  },
};
