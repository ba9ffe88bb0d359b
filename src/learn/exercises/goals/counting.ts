import { NODES } from "../exercise_chain.ts";
import { forParts, type Goal } from "../goal.ts";
import { BASIC } from "../parts.ts";
import { crash, delay, duplicate, FIVE_NODES, lose, type Plan, planOf, request, type Step } from "../plan.ts";
import { findMiscount } from "../reply_sequences.ts";
import { describeTime } from "../wording.ts";
import { findLateAnswer, finishes, safe, slowest } from "./shared.ts";

/** Only the first `count` nodes are running. */
function among(count: number, nodes: readonly string[], steps: readonly Step[]): Plan {
  return planOf(1000, [...nodes.slice(count).map((name) => crash(name, 0)), ...steps], { nodes });
}

/** A restarts and proposes again, under 2.A. B's reply to 1.A reaches it between its own reply to 2.A and B's. */
function staleReply(type: string): Plan {
  return among(2, NODES, [
    request(0, "A", 0),
    lose("accepted", "A", "B"),
    delay(type, "B", "A", 95),
    crash("A", 50, 10),
    request(0, "A", 100),
  ]);
}

/** B's reply reaches A twice before the last one of a quorum. With seven nodes, C's lies between the two copies. */
function repeatedReply(type: string, nodes: readonly string[]): Plan {
  const quorumSize = (nodes.length + 1) / 2;
  const steps = [request(0, "A", 0), duplicate(type, "B", "A", 1), delay(type, nodes[quorumSize - 1]!, "A", 2)];
  return among(quorumSize, nodes, steps);
}

function strayReplies(): Plan[] {
  const types = ["promise", "accepted"];
  return [
    ...types.flatMap((type) => [repeatedReply(type, FIVE_NODES), staleReply(type)]),
    ...types.map((type) => repeatedReply(type, [...FIVE_NODES, "F", "G"])),
  ];
}

export const COUNTING_GOALS: readonly Goal[] = forParts(BASIC, [
  {
    ...safe(1000, "Look at the marked replies: who sent each, and for which ID?", FIVE_NODES),
    rule: "a quorum is never claimed too early, whatever is duplicated, late or lost",
    plans: strayReplies,
    search: findMiscount,
  },
  finishes("An acceptor that has answered one ID may answer a higher one too, and then counts again."),
  {
    name: "needs only a quorum",
    rule: "two of three nodes, or three of five, decide in two round trips",
    hint: "The reply that completes the quorum may be the last one to arrive.",
    plans: () => [among(2, NODES, [request(0, "A", 0)]), among(3, FIVE_NODES, [request(0, "A", 0)])],
    problem: (run) => findLateAnswer(run, 20),
    cost: { of: slowest, describe: describeTime },
  },
  {
    name: "keeps its count",
    rule: "a duplicated or stale reply delays no decision",
    hint: "A reply that does not count must not erase those that do.",
    plans: strayReplies,
    problem: (run) => findLateAnswer(run, 22),
    cost: { of: slowest, describe: describeTime },
  },
]);
