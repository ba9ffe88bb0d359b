import { forParts, type Goal } from "../goal.ts";
import { BASIC } from "../parts.ts";
import { crash, FIVE_NODES, isolate, lose, planOf, request, requests } from "../plan.ts";
import type { Run } from "../run.ts";
import { describeTime } from "../wording.ts";
import {
  findLateAnswer,
  findUnansweredRequest,
  finishes,
  messagesPerDecision,
  needlessMessages,
  safe,
  slowest,
  survivesDuel,
} from "./shared.ts";

const nacks = ({ sendings }: Run) => sendings.filter(({ type }) => type === "nack");

export const ACCEPTOR_GOALS: readonly Goal[] = forParts(BASIC, [
  safe(1500, "Look at the first marked step: which rule should have prevented it?", FIVE_NODES),
  finishes("An acceptor must say yes whenever its promise allows that, and remember what it accepted."),
  {
    name: "answers twice",
    rule: "a repeated prepare or accept gets the same answer again, not a nack",
    hint: "A proposer whose reply was lost asks again under the same ID. Refusing that prepare, as the " +
      "textbook's strict n > promised does, is safe, but the nack costs the proposer a new round.",
    plans: () =>
      ["promise", "accepted"].map((type) => planOf(3000, [crash("C", 0), request(0, "A", 0), lose(type, "B", "A")])),
    problem: (run) =>
      nacks(run).length === 0
        ? findUnansweredRequest(run)
        : needlessMessages("The only proposer got a nack, and had to start again.", nacks(run), Infinity),
    cost: { of: (run) => nacks(run).length, describe: (count) => `${count} ${count === 1 ? "nack" : "nacks"}` },
  },
  {
    name: "recovers in time",
    rule: "a proposer that has missed 20 IDs needs at most 200 ms",
    hint: "A nack should tell the proposer which ID it has to beat.",
    plans: () => [planOf(30_000, [isolate("C", 0, 1500), ...requests(20, ["A"], 0, 50), request(20, "C", 10_000)])],
    problem(run) {
      const problem = findLateAnswer(run, 200);
      return problem && { ...problem, ...(run.requests[19]?.tookMs != null && { fromMs: 10_000 }) };
    },
    cost: { of: slowest, describe: describeTime },
  },
  survivesDuel("A higher ID must always get a promise."),
  messagesPerDecision(14, "Without a rival, no prepare or accept needs to be refused."),
]);
