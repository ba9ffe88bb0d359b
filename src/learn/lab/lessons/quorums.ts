// Why copying is not agreeing, and why a majority is enough.
import { handle, holds, isChosen, knows, submit, switchOff, switchOn } from "../model/actions.ts";
import type { Run } from "../model/run.ts";
import { all, ask, inOrder, type Lesson, type Option, right, type Scene, wrong } from "./lesson.ts";

/** With a quorum of one, the node decides alone. Only its accept stays in flight. */
function decide(run: Run, node: string, drink: string): void {
  submit(run, node, drink);
  handle(run, "drop", "A>B accepted", "B>A accepted", "A>B prepare", "B>A prepare");
}

/** The two nodes tell each other what they have decided. */
const COMPARE: Scene = {
  play: (run) => run.until(({ flights }) => flights.every(({ message }) => message?.type !== "accept")),
  ring: ["≠"],
};

export const TWO_NODES: Lesson = {
  id: "copies",
  title: "Two nodes, two answers",
  visibility: { late: true },
  steps: [{
    caption: "Two computers, or *nodes*, should remember the same drink. Tell each a different one.",
    notes: ["With a keyboard: → continues, ← goes back, and 1 to 9 press the buttons."],
    start: { nodes: 2, rule: "quorum-minus-one" },
    options: all(
      { label: "Tell A: tea", play: (run) => decide(run, "A", "tea") },
      { label: "Tell B: coffee", play: (run) => decide(run, "B", "coffee") },
    ),
  }, {
    caption: "Each has told you “done”. Now they tell each other. What will they say?",
    ring: ["A>B", "B>A"],
    options: ask(
      right("Still different", "Neither can take its answer back.", COMPARE),
      wrong("Both tea", "B has already told you coffee.", COMPARE),
      wrong("Both coffee", "A has already told you tea.", COMPARE),
    ),
  }, {
    caption: "New rule: both must say yes. Switch B off, then tell A tea.",
    start: { nodes: 2 },
    visibility: { questions: true },
    options: inOrder(
      { label: "Switch B off", play: (run) => switchOff(run, "B") },
      { label: "Tell A: tea", play: (run) => submit(run, "A", "tea") },
    ),
  }, {
    caption: "A waits until B is back.",
    notes: ["Nodes that decide alone can disagree. If all must say yes, one crash stops them."],
    play: (run) => {
      let asked = 0;
      run.until(({ flight }) => flight?.type === "prepare" && ++asked === 2);
    },
    ring: ["yes A"],
  }],
};

const NAMES = ["A", "B", "C"];

function offIn(run: Run): string {
  return [...run.last.nodes.values()].find(({ isDown }) => isDown)?.name ?? "";
}

function nodesHoldingTea(run: Run, names: readonly string[]): string[] {
  return names.filter((name) => holds(name, "tea")(run.last));
}

/** An option that highlights which of the two nodes has accepted tea. */
function pair(run: Run, first: string, second: string): Option {
  const ring = nodesHoldingTea(run, [first, second]);
  const who = ring.length === 2 ? `${first} and ${second} have both` : `${ring[0]} has`;
  return { label: `${first} and ${second}`, reply: `${who} said tea.`, ring };
}

export const TWO_OF_THREE: Lesson = {
  id: "quorums",
  title: "Two out of three",
  steps: [{
    caption: "With a third node, two yeses are enough. Switch one node off, then send “tea” to another.",
    start: { nodes: 3 },
    visibility: { hidesChosen: true },
    options: (done, run) => {
      if (done.length === 0) {
        return NAMES.map((name) => ({ label: `Switch ${name} off`, play: (run) => switchOff(run, name) }));
      }
      if (done.length === 2) return [];
      return NAMES.filter((name) => name !== offIn(run)).map((name) => (
        { label: `Tell ${name}: tea`, play: (run: Run) => void submit(run, name, "tea") }
      ));
    },
  }, {
    caption: "Could another pair choose coffee? Find two nodes that have not said tea.",
    play: (run) => run.until((moment) => NAMES.every((name) => name === offIn(run) || knows(name, "tea")(moment))),
    options: (done, run) =>
      [pair(run, "A", "B"), pair(run, "A", "C"), pair(run, "B", "C")].filter(({ label }) => !done.includes(label)),
  }, {
    caption: "A majority has said yes to tea, so tea is *chosen*. Every pair contains one of them.",
    notes: [
      "Any two majorities share a node. A group that is large enough to choose is called a *quorum*.",
      "A node that knows what is chosen has *learned* it, and its card turns solid.",
    ],
    visibility: { hidesChosen: false },
    options: (done, run) => {
      const off = offIn(run);
      return done.length > 0 ? [] : [{ label: `Switch ${off} on`, play: (run) => switchOn(run, off) }];
    },
  }, {
    caption: "It asks the others, and learns tea. But what if the node in both majorities changes its mind?",
    notes: [
      "It asks with a message called *sync*. The answer is a *snapshot*: a copy of what the other node has learned.",
    ],
    play: (run) => run.until((moment) => isChosen("tea")(moment) && NAMES.every((name) => knows(name, "tea")(moment))),
  }],
};
