// A node may change its mind, but never for an older number.
import { arrived, cut, deliver, dropAll, handle, holds, knows, submit } from "../model/actions.ts";
import type { Run } from "../model/run.ts";
import { ask, type Lesson, once, right, wrong } from "./lesson.ts";

const SLOW = ["A>B accept", "A>B accepted"];

/** A proposes tea, and its accept to B is slow. */
export function slowTea(run: Run): void {
  cut(run, "A", "C");
  submit(run, "A", "tea");
  run.until(holds("A", "tea"));
  handle(run, "hold", ...SLOW);
}

/** B and C choose coffee, but B does not learn it. */
export function chooseCoffee(run: Run): void {
  run.until(arrived("C>B accept"));
  handle(run, "drop", "C>B accepted", "B>A accepted");
  run.until(knows("C", "coffee"));
}

/** Each node accepts its own value. All collect their promises first, so that none hears of another value. */
function splitVotes(run: Run): void {
  submit(run, "A", "tea");
  deliver(run, "A>B prepare");
  submit(run, "B", "juice");
  deliver(run, "B>C prepare");
  submit(run, "C", "coffee");
  deliver(run, "C>A prepare", "B>A promise", "C>B promise", "A>C promise");
  dropAll(run);
}

export const CHANGE_OF_MIND: Lesson = {
  id: "promises",
  title: "Changing your mind",
  puzzles: ["promise-ignored"],
  steps: [{
    caption: "Three nodes propose at once, and each says yes to its own drink. May each say yes only once?",
    start: { rule: "promise-ignored", byHand: true },
    before: splitVotes,
    options: ask(
      wrong("Only once", "Then no drink ever gets a second yes. Nodes must be able to change their minds."),
      right("More than once", "Otherwise this tie lasts for ever. But it has a risk."),
    ),
  }, {
    caption: "A proposes tea, but its message to B is slow. Meanwhile C proposes coffee, and B says yes.",
    start: { rule: "promise-ignored" },
    notes: ["A node that proposes is a *proposer*. One that says yes or no is an *acceptor*. Each is both."],
    play: (run) => {
      slowTea(run);
      submit(run, "C", "coffee");
      chooseCoffee(run);
    },
    ring: ["A>B"],
  }, {
    caption: "Now the slow message arrives. Should B say yes again?",
    ring: ["A>B"],
    options: ask(
      wrong("Yes", "A did ask first, but watch what happens to the coffee."),
      right("No", "Watch what happens if it does."),
    ),
  }, {
    caption: "Tea has two yeses, and so has coffee: both are chosen. Sharing a node is not enough: B changed its mind.",
    play: (run) => {
      handle(run, "release", ...SLOW);
      deliver(run, ...SLOW, "B>A accepted");
    },
    ring: ["≠"],
  }, {
    caption: "So every attempt gets a number, such as A’s 1.A here. Which is newer: 2.A or 1.C?",
    notes: ["It is the *proposal ID*. Higher is newer, and letters break ties."],
    start: {},
    visibility: { numbers: true },
    before: slowTea,
    ring: ["A>B"],
    options: ask(
      right("2.A", "2 is more than 1."),
      wrong("1.C", "Letters count only between equal numbers, and 2.A has the higher one."),
    ),
  }, {
    caption:
      "Before C proposes, it asks B: “Will you refuse everything older than 1.C?” This question is called *prepare*.",
    notes: ["C needs a yes from a quorum. It has its own."],
    visibility: { questions: true },
    play: (run) => submit(run, "C", "coffee"),
    ring: ["C>B"],
    options: once("Deliver the question", (run) => run.until(arrived("C>B prepare"))),
  }, {
    caption: "B says yes. That is a *promise*, and its card shows it. Now C proposes coffee.",
    announces: true,
    visibility: { promises: true },
    play: chooseCoffee,
  }, {
    caption: "The slow “accept tea 1.A” arrives at last. What will B do?",
    ring: ["A>B", "promised B"],
    options: ask(
      right("Refuse", "It promised 1.C."),
      wrong("Say yes", "It cannot: 1.A is older than its promise."),
    ),
  }, {
    caption: "B refuses, and coffee stays. A node may change its mind, but never for an older number.",
    notes: ["A refusal is called a *nack*, short for negative acknowledgement."],
    play: (run) => {
      handle(run, "release", ...SLOW);
      run.until(arrived("B>A nack"));
    },
  }],
};
