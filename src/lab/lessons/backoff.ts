// Lesson 6: dueling proposers and randomized backoff.
import { cut, deliver, handle, submit } from "../model/actions.ts";
import type { Run } from "../model/run.ts";
import { ask, type Lesson } from "./lesson.ts";

/** Each prepare arrives just before the rival's accept. */
const DUEL = ["A>B prepare", "B>A promise", "C>B prepare", "B>C promise", "A>B accept", "B>A nack"];

/** A wants tea, C wants coffee, and both ask B. */
export function proposeBoth(run: Run): void {
  cut(run, "A", "C");
  submit(run, "A", "tea");
  submit(run, "C", "coffee");
}

/** Plays two rounds in which each proposer preempts the other. */
export function duel(run: Run): void {
  for (const name of [...DUEL, "A>B prepare", "B>A promise", "C>B accept", "B>C nack"]) deliver(run, name);
}

function refusals({ events }: Run): number {
  return events.filter(({ act }) => act.kind === "deliver" && act.letter.type === "nack").length;
}

export const AFTER_YOU: Lesson = {
  title: "After you!",
  visibility: { numbers: true, promises: true },
  steps: [
    {
      caption: "A wants tea, C wants coffee, and you carry the messages. Can you stop both from winning?",
      start: { rule: "duel", byHand: true },
      before: proposeBoth,
      manual: ({ decided }, run) => decided.length > 0 ? "again" : refusals(run) >= 3 ? "done" : null,
    },
    {
      caption: "Nothing wrong is chosen, but nothing at all is. What would help?",
      options: ask(
        ["Ask again at once", "That is what they do: each question cancels the other attempt."],
        ["Wait for a random time", "Yes: then one of them has time to finish."],
      ),
    },
    {
      caption: "A waits, and C finishes. Waiting never makes Paxos safer; it only lets it finish.",
      start: { byHand: true },
      before: proposeBoth,
      play: (run) => {
        for (const name of [...DUEL, "C>B accept", "B>C accepted"]) deliver(run, name);
        handle(run, "drop", "B>A accepted");
      },
    },
  ],
};
