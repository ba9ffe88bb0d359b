// Why a proposer adopts what promises report.
import { arrived, cut, handle, holds, isChosen, knows, mend, submit } from "../model/actions.ts";
import type { Run } from "../model/run.ts";
import { ask, type Case, type Lesson, right, wrong } from "./lesson.ts";
import { chooseCoffee, slowTea } from "./promises.ts";

/** B proposes tea. Then A's links break. C has heard nothing. */
function proposeTea(run: Run, hasArrived: boolean): void {
  cut(run, "B", "C");
  cut(run, "A", "C");
  submit(run, "B", "tea");
  run.until(holds("B", "tea"));
  if (hasArrived) run.until(knows("A", "tea"));
  cut(run, "A", "B");
  handle(
    run,
    "drop",
    "A>B accepted",
    "A>C accepted",
    "B>A accept",
    "B>A accepted",
    "B>C prepare",
    "B>C accept",
    "B>C accepted",
  );
  mend(run, "B", "C");
}

const arrivedAtA = (run: Run) => proposeTea(run, true);
const lost = (run: Run) => proposeTea(run, false);

/** C asks B for a promise, and B's answer is on its way. */
function askB(run: Run): void {
  submit(run, "C", "coffee");
  run.until(arrived("C>B prepare"));
}

function adopt(run: Run): void {
  run.until(arrived("C>B accept"));
  handle(run, "drop", "C>B accepted");
  run.until(knows("C", "tea"));
}

function bothCases(play?: (run: Run) => void): readonly Case[] {
  const case_ = (label: string, past: (run: Run) => void): Case => ({
    label,
    start: {},
    before: (run) => {
      past(run);
      askB(run);
      play?.(run);
    },
    covers: play === undefined ? ["A"] : [],
  });
  return [case_("If the message reached A", arrivedAtA), case_("If it was lost", lost)];
}

/** A alone has accepted tea. B and C have chosen coffee. A asks B again. */
function retryNow(run: Run): void {
  slowTea(run);
  submit(run, "C", "coffee");
  chooseCoffee(run);
  handle(run, "release", "A>B accept");
  run.until(arrived("B>A nack"));
  run.until(arrived("A>B prepare"));
}

export const FINISH_OTHERS: Lesson = {
  id: "adoption",
  title: "Finish what others began",
  puzzles: ["own-value-wins", "first-accepted-wins"],
  visibility: { numbers: true, promises: true },
  steps: [{
    caption: "B proposes tea to A. Then A’s wires break, and nobody can see whether the message got through.",
    start: { rule: "own-value-wins" },
    before: arrivedAtA,
    covers: ["A"],
  }, {
    caption: "C wants coffee, and asks B for a promise. B adds: “I have accepted tea.” What should C propose?",
    play: askB,
    ring: ["B>C"],
    covers: ["A"],
    options: ask(
      wrong("Coffee", "Let us try it, and lift the cover."),
      right("Tea", "See what happens if C proposes coffee instead."),
    ),
  }, {
    caption: "C proposed coffee, and B said yes. But A had got the message: tea was already chosen.",
    play: chooseCoffee,
    ring: ["≠"],
  }, {
    caption: "Suppose that the message to A was lost. Then coffee does no harm.",
    start: { rule: "own-value-wins" },
    before: (run) => {
      lost(run);
      askB(run);
      chooseCoffee(run);
    },
  }, {
    caption: "C sees the same in both cases. Which drink is safe, whatever is under the cover?",
    cases: bothCases(),
    options: ask(
      right("Tea", "If tea was chosen, it stays; if not, C may choose it now."),
      wrong("Coffee", "Only if A missed the message, and C cannot know that."),
    ),
  }, {
    caption: "A proposer must propose the value that a promise reports, because it may already be chosen.",
    notes: ["It *adopts* the value."],
    cases: bothCases(adopt),
  }, {
    caption:
      "A alone has accepted tea, 1.A. B and C chose coffee, 1.C. A asks again, and hears of coffee. Which counts?",
    start: {},
    before: retryNow,
    ring: ["B>A"],
    options: ask(
      wrong("Tea", "A and B now choose tea, but C has already learned coffee.", {
        start: { rule: "first-accepted-wins" },
        before: retryNow,
        play: (run) => run.until(knows("A", "tea")),
        ring: ["≠"],
      }),
      right("Coffee", "1.C is newer."),
    ),
  }, {
    caption:
      "The highest number counts. Before proposing 1.C, C asked a majority, and would have heard of tea if it could be chosen.",
    start: {},
    before: retryNow,
    play: (run) => run.until((moment) => isChosen("coffee")(moment) && knows("A", "coffee")(moment)),
  }],
};
