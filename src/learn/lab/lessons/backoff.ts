// Dueling proposers and randomized backoff.
import { cut, deliver, handle, submit } from "../model/actions.ts";
import type { Run } from "../model/run.ts";
import { ask, type Lesson, right, wrong } from "./lesson.ts";

/** Each prepare arrives just before the rival's accept. */
const PREEMPT_A = ["C>B prepare", "B>C promise", "A>B accept", "B>A nack"];
const PREEMPT_C = ["A>B prepare", "B>A promise", "C>B accept", "B>C nack"];

/** A wants tea, C wants coffee, and both ask B. */
export function proposeBoth(run: Run): void {
  cut(run, "A", "C");
  submit(run, "A", "tea");
  submit(run, "C", "coffee");
}

/** C preempts A, whose accept is refused. */
export function overtake(run: Run): void {
  deliver(run, "A>B prepare", "B>A promise", ...PREEMPT_A);
}

/** C finishes while A waits. */
export function finishAlone(run: Run): void {
  deliver(run, "C>B accept", "B>C accepted");
  handle(run, "drop", "B>A accepted");
}

export const AFTER_YOU: Lesson = {
  id: "backoff",
  title: "After you!",
  visibility: { numbers: true, promises: true },
  steps: [{
    caption: "A wants tea, C wants coffee, and you carry the messages. Can you stop both from winning?",
    notes: ["Tap a message to deliver it. You win after three nacks."],
    start: { rule: "duel", byHand: true },
    before: proposeBoth,
    exercise: {
      outcome: ({ last, moments }) => {
        if (last.decided.length > 0) return "lost";
        return moments.filter(({ flight }) => flight?.type === "nack").length >= 3 ? "won" : null;
      },
      hint: "Let the other node ask B before each “accept” arrives.",
      solve: (run) => deliver(run, "A>B prepare", "B>A promise", ...PREEMPT_A, ...PREEMPT_C, ...PREEMPT_A),
    },
  }, {
    caption: "This can go on for ever, with nothing chosen. These are *dueling proposers*. What would help?",
    options: ask(
      wrong("Ask again at once", "That is what they do: each question cancels the other attempt."),
      right("Wait for a random time", "Then one of them is likely to finish first."),
    ),
  }, {
    caption: "Back to the start. This time A waits when it is refused, and C finishes.",
    notes: ["The random wait is called *backoff*. It never makes Paxos safer; it only helps it to finish."],
    announces: true,
    start: { byHand: true },
    before: proposeBoth,
    play: (run) => {
      overtake(run);
      finishAlone(run);
    },
  }],
};
