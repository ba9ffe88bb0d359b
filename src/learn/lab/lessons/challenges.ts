// The puzzles that need a slow disk or a clock. The board's search covers neither, so they are written as exercises.
import { cut, deliver, disagreement, elect, masters, restart, submit, wait, wires } from "../model/actions.ts";
import type { Moment } from "../model/moment.ts";
import type { Run } from "../model/run.ts";
import { seenFlights, type Visibility } from "../model/visibility.ts";
import { BOARD_TASK } from "../puzzles/puzzles.ts";
import { all, type Lesson } from "./lesson.ts";

const TELL = all(
  { label: "Tell A: tea", play: (run) => submit(run, "A", "tea") },
  { label: "Tell C: coffee", play: (run) => submit(run, "C", "coffee") },
);

const WITH_DISKS: Visibility = { numbers: true, promises: true, late: true, disks: true };

/** Returns whether both drinks are ordered, and no message is left to deliver. Nobody asks again in this puzzle. */
function isSpent(moment: Moment): boolean {
  const calls = moment.history!.filter(({ event }) => event?.act.kind === "call");
  return calls.length === 2 && seenFlights(moment, WITH_DISKS).length === 0;
}

function restartBetweenRounds(run: Run): void {
  submit(run, "A", "tea");
  deliver(run, "A>B prepare", "B>A promise", "A>B accept", "B>A accepted");
  restart(run, "B");
  submit(run, "C", "coffee");
  deliver(run, "C>B prepare", "B>C promise", "C>B accept", "B>C accepted");
}

/** Cuts a node off, for long enough that the others can elect a master. */
function isolate(run: Run, node: string): void {
  wires(run, node, cut);
  if (node === "B") elect(run, "A");
  else wait(run, 500);
}

export const CHALLENGES: readonly Lesson[] = [{
  id: "speak-before-save",
  title: "Quick to answer",
  visibility: WITH_DISKS,
  steps: [{
    caption: "B says yes while it is still writing.",
    notes: [BOARD_TASK],
    start: { rule: "speak-before-save", byHand: true, slowDisks: true },
    before: (run) => cut(run, "A", "C"),
    options: (done, run) => [...TELL(done, run), { label: "Restart B", play: (run) => restart(run, "B") }],
    exercise: {
      outcome: ({ last }) => disagreement(last) !== null ? "won" : isSpent(last) ? "lost" : null,
      hint: "Choose tea with A and B. Restart B while it writes. Then choose coffee with C and B.",
      solve: restartBetweenRounds,
    },
  }, {
    caption: "The nodes disagree. B’s first vote counted, but never reached its disk.",
  }, {
    caption: "With the rule, B saves first and answers later. So C hears of tea, and adopts it.",
    start: { byHand: true },
    before: (run) => cut(run, "A", "C"),
    play: restartBetweenRounds,
  }],
}, {
  id: "lease-outlives-master",
  title: "Two masters",
  visibility: { numbers: true, promises: true, leases: true },
  steps: [{
    caption: "A master stays master until it hears of another one.",
    notes: ["Make two nodes master at the same time."],
    start: { rule: "lease-outlives-master", master: true },
    before: (run) => elect(run, "B"),
    options: () => [..."ABC"].map((node) => ({ label: `Cut ${node}’s wires`, play: (run) => isolate(run, node) })),
    exercise: {
      outcome: ({ last }) => masters(last).length > 1 ? "won" : last.cuts.size > 0 ? "lost" : null,
      hint: "Who must not hear of the next election?",
      solve: (run) => isolate(run, "B"),
    },
  }, {
    caption: "A and B are master at the same time. Nobody could tell B that its time was up.",
  }, {
    caption: "With the rule, B’s lease expires on its own clock, before the others elect A.",
    start: { master: true },
    before: (run) => elect(run, "B"),
    play: (run) => isolate(run, "B"),
  }],
}];
