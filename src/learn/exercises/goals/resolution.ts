import { forParts, type Goal } from "../goal.ts";
import { BASIC, WITH_SKIPPING } from "../parts.ts";
import { after, crash, isolate, lose, planOf, request, requests, seeded } from "../plan.ts";
import type { Run } from "../run.ts";
import { describeTime } from "../wording.ts";
import { RESETS_BACKOFF, VARIES_BACKOFF } from "./backoff.ts";
import {
  findLaggingNode,
  findLateAnswer,
  findUnansweredRequest,
  finishes,
  messagesPerDecision,
  MINUTE_MS,
  needlessMessages,
  safe,
  sentSince,
  slowest,
  survivesDuel,
  tally,
} from "./shared.ts";

/** By then the timers that the nodes set at startup have expired, so none of them takes over by luck. */
const QUIET_MS = 8000;
const TAKEOVER_MS = 5000;
const IDLE_FROM_MS = 20_000;
const idleSendings = (run: Run) => sentSince(run, IDLE_FROM_MS).filter(({ type }) => type !== "sync");

/**
 * Returns the time since A's crash. That is 0 if A never sent the accept that triggers the crash, as with a wrong
 * answer.
 */
const sinceCrash = ({ nowMs, events }: Run) => nowMs - (events.find(({ kind }) => kind === "crash")?.atMs ?? nowMs);

/** With C down, A needs every message to and from B. */
const LOSSES = [lose("prepare", "A", "B"), lose("promise", "B", "A"), lose("accept", "A", "B")];

export const RESOLUTION_GOALS: readonly Goal[] = forParts(BASIC, [
  safe(500, "Resend a message unchanged. Another value needs a new ID, and so a new prepare."),
  finishes(
    "If Paxos fell silent, which timer should have woken it? If it kept sending, did each new ID cancel the attempt before?",
  ),
  {
    name: "recovers in time",
    rule: "one lost message, or a rival that crashes, costs a client at most 500 ms",
    hint: "The first retry must come soon, after a silence as well as after a nack.",
    *plans() {
      for (const loss of [...LOSSES, lose("accepted", "B", "A")]) {
        yield* seeded(10, () => planOf(10_000, [crash("C", 0), request(0, "A", 100), loss]));
      }
      // Only B has promised C's ID, so A's prepare is refused.
      const rival = [request(1, "C", 100), lose("prepare", "C", "A"), crash("C", 101)];
      yield* seeded(10, () => planOf(10_000, [...rival, request(0, "A", 110)]));
    },
    problem: (run) => findLateAnswer(run, 500),
    cost: { of: slowest, describe: describeTime },
  },
  {
    name: "takes over",
    rule: "if a proposer crashes after its value is chosen, the others learn it in 5 s",
    hint: "A node that has accepted a value must drive the instance if nobody else does, even after its own restart.",
    *plans() {
      const unheard = [lose("accept", "A", "C"), lose("accepted", "A", "B"), lose("accepted", "A", "C")];
      const steps = [request(0, "A", QUIET_MS), ...unheard, after("accept", 1, crash("A", QUIET_MS))];
      yield* seeded(10, () => planOf(MINUTE_MS, steps));
      yield* seeded(10, () => planOf(MINUTE_MS, [...steps, after("accept", 6, crash("B", QUIET_MS, 4))]));
    },
    isOver: (run) => run.chosenCount > 0 && run.lagging.length === 0,
    problem: (run) =>
      findUnansweredRequest(run) ?? findLaggingNode(run) ??
        (sinceCrash(run) <= TAKEOVER_MS
          ? null
          : { text: `They learned it ${describeTime(sinceCrash(run))} after the crash.` }),
    cost: {
      of: (run) => findUnansweredRequest(run) ?? findLaggingNode(run) ? Infinity : sinceCrash(run),
      describe: describeTime,
    },
  },
  survivesDuel("Each new ID cancels the attempt before it. No fixed wait suits both a fast and a slow network."),
  VARIES_BACKOFF,
  RESETS_BACKOFF,
  {
    name: "silent when idle",
    rule: "no Paxos message when nothing waits for a decision",
    hint: "When a timer fires, is there still anything to decide?",
    plans: () => [
      planOf(IDLE_FROM_MS + MINUTE_MS, []),
      planOf(IDLE_FROM_MS + MINUTE_MS, [request(0, "A", 100)]),
      planOf(IDLE_FROM_MS + MINUTE_MS, [request(0, "A", 100), request(1, "B", 100), isolate("C", 0, 1000)]),
    ],
    problem: (run) =>
      findUnansweredRequest(run) ?? (idleSendings(run).length === 0 ? null : needlessMessages(
        `Nothing waited, yet an idle minute had ${tally(idleSendings(run))}.`,
        idleSendings(run),
        0,
      )),
    cost: { of: (run) => idleSendings(run).length, describe: (count) => `${count} a minute` },
  },
  messagesPerDecision(14, "Give the replies time to arrive before you send again."),
  {
    name: "allows skipping",
    rule: "under exercise 4, an accept needs no prepare, and is still retried if lost",
    hint: "With skipping, acceptLeaves is called before decisionWanted, and no prepare of yours has set a timer.",
    parts: WITH_SKIPPING,
    plans: () => [
      planOf(3000, requests(2, ["A"], 100, 1000)),
      planOf(5000, [crash("C", 0), ...requests(2, ["A"], 100, 1000), lose("accept", "A", "B", 1)]),
    ],
    problem(run) {
      const prepares = sentSince(run, 1100).filter(({ type, atMs }) => type === "prepare" && atMs === 1100);
      return prepares.length === 0
        ? findLateAnswer(run, 500)
        : needlessMessages("A prepared while its accept was under way.", prepares, 0);
    },
  },
]);
