// Lessons 7 and 8: one decision after another, and a master that needs only one round trip for each.
import { cut, isMaster, knows, masters, mend, submit } from "../model/actions.ts";
import type { Run } from "../model/run.ts";
import { duel, proposeBoth } from "./backoff.ts";
import { ask, inOrder, type Lesson, once } from "./lesson.ts";

/** Proposes a value and runs until A, B and `others` have learned it. */
function choose(run: Run, node: string, drink: string, ...others: readonly string[]): void {
  submit(run, node, drink, true);
  run.until((moment) => ["A", "B", ...others].every((name) => knows(name, drink)(moment)));
}

export const ONE_AFTER_ANOTHER: Lesson = {
  title: "One value after another",
  visibility: { numbers: true, promises: true, chain: true },
  steps: [
    {
      caption: "Instance 1 has chosen tea, for good. To change the drink, the machines vote again, in instance 2.",
      start: {},
      before: (run) => {
        choose(run, "A", "tea", "C");
        cut(run, "A", "C");
        cut(run, "B", "C");
      },
      options: inOrder(
        { label: "Tell B: coffee", play: (run) => choose(run, "B", "coffee") },
        { label: "Tell A: cake", play: (run) => choose(run, "A", "cake") },
      ),
    },
    {
      caption: "C has missed two decisions. Repair its wires.",
      options: once("Repair C’s wires", (run) => {
        mend(run, "A", "C");
        mend(run, "B", "C");
      }),
    },
    {
      caption: "C asks for news, and gets the result. It never hears that coffee was chosen in between.",
      play: (run) => run.until(knows("C", "cake")),
    },
  ],
};

export const ONE_SPEAKS: Lesson = {
  title: "One machine speaks",
  visibility: { numbers: true, promises: true },
  steps: [
    {
      caption: "Two proposers can hold each other up.",
      start: { rule: "duel", byHand: true },
      before: proposeBoth,
      announces: true,
      play: duel,
    },
    {
      caption: "So let one propose for all, for a while: the master.",
      start: { master: true, seed: 1 },
      visibility: { lasting: true },
      before: (run) => {
        // The first decision after a start needs a new prepare.
        run.until((moment) => isMaster("B")(moment) && moment.nodes.get("B")!.instanceNumber > 2);
      },
    },
    {
      caption: "All have promised 1.B, for later instances too. Tell B tea. What does it send first?",
      options: ask(
        ["Prepare", "Not needed: B has its promises."],
        ["Accept", "Yes: one round trip instead of two."],
      ),
    },
    {
      caption: "A majority still decides. Now pause B.",
      play: (run) => {
        submit(run, "B", "tea", true);
        run.until(knows("B", "tea"));
      },
      options: once("Pause B", (run) => void run.act({ kind: "pause", node: "B" })),
    },
    {
      caption: "B’s time ends by itself. Only then can the others choose a new master.",
      announces: true,
      play: (run) => run.until((moment) => masters(moment).some((name) => name !== "B"), 2000),
    },
  ],
};
