import { forParts, type Goal } from "../goal.ts";
import { WITH_SKIPPING } from "../parts.ts";
import { FIVE_NODES, lose, planOf, requests } from "../plan.ts";
import type { Run } from "../run.ts";
import {
  findLaggingNode,
  findLateAnswer,
  findUnansweredRequest,
  finishes,
  messagesPerDecision,
  needlessMessages,
  safe,
  survivesDuel,
} from "./shared.ts";

const ROUND_TRIP_MS = 10;

const sentOf = (run: Run, wanted: string) => run.sendings.filter(({ type }) => type === wanted);

/** Returns the most round trips that a request took. The first is left out, because it always needs a prepare. */
const roundTrips = ({ requests }: Run) =>
  Math.max(...requests.slice(1).map(({ tookMs }) => tookMs ?? Infinity)) / ROUND_TRIP_MS;

export const SKIPPING_GOALS: readonly Goal[] = forParts(WITH_SKIPPING, [
  // This goal comes first: the most common mistake, copying the promises unchanged, starves clients but never chooses
  // two values.
  finishes("What a promise reported belongs to the instance in which it was given."),
  safe(1500, "Only promises that were really given can be carried into the next instance.", FIVE_NODES),
  {
    name: "one round trip",
    rule: "after its first value, a proposer needs only an accept",
    hint: "The new proposer needs the old ID and a quorum of promises for it, in every later instance.",
    plans: () => [planOf(2000, requests(5, ["A"], 100, 100))],
    problem(run) {
      const slow = run.requests.slice(1).find(({ tookMs }) => tookMs !== null && tookMs > ROUND_TRIP_MS);
      if (slow === undefined) return findUnansweredRequest(run);
      const text = `Choosing ${slow.value} took ${slow.tookMs! / ROUND_TRIP_MS} round trips, although A had no rival.`;
      return { text, fromMs: slow.atMs, untilMs: slow.atMs + slow.tookMs! };
    },
    cost: { of: roundTrips, describe: (count) => `${count} ${count === 1 ? "round trip" : "round trips"}` },
  },
  {
    name: "hands over",
    rule: "nodes that take turns get no nack",
    hint: "A node that has promised a higher ID knows that its own promises are used up.",
    plans: () => [planOf(3000, requests(6, ["A", "B"], 100, 300))],
    problem: (run) =>
      sentOf(run, "nack").length === 0
        ? findLateAnswer(run, 2 * ROUND_TRIP_MS)
        : needlessMessages("A node proposed under an ID that it knew to be beaten.", sentOf(run, "nack"), 310),
    cost: {
      of: (run) => sentOf(run, "nack").length,
      describe: (count) => `${count} ${count === 1 ? "nack" : "nacks"}`,
    },
  },
  {
    name: "passes on decisions",
    rule: "a node that missed the votes learns from the next accept, without a snapshot",
    hint:
      "An instance's first message names the previous decision. The chain asks promisedEarlier whether that is the accept.",
    plans: () => [
      planOf(1000, [...requests(3, ["A"], 100, 100), lose("accepted", "A", "C", 1), lose("accepted", "B", "C", 1)]),
    ],
    problem: (run) =>
      sentOf(run, "snapshot").length === 0
        ? findUnansweredRequest(run) ?? findLaggingNode(run)
        : needlessMessages("C had accepted the chosen value, yet it needed a snapshot.", sentOf(run, "snapshot"), 150),
  },
  survivesDuel("After a nack, the old promises are worth nothing."),
  messagesPerDecision(10, "A steady proposer needs no prepare and no promise."),
]);
