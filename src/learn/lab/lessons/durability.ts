// What must survive a crash.
import {
  arrived,
  cut,
  handle,
  holds,
  isChosen,
  knows,
  restart,
  submit,
  switchOff,
  switchOn,
} from "../model/actions.ts";
import type { Moment } from "../model/moment.ts";
import type { Run } from "../model/run.ts";
import { ask, inOrder, type Lesson, type Option, right, wrong } from "./lesson.ts";
import { chooseCoffee, slowTea } from "./promises.ts";

const OFF: Option = { label: "Switch B off", play: (run) => switchOff(run, "B") };
const ON: Option = { label: "Switch B on", play: (run) => switchOn(run, "B") };

/** A and B have accepted tea, and A has learned it. Then its links break. */
function chooseTeaAtAB(run: Run): void {
  cut(run, "A", "C");
  submit(run, "A", "tea");
  run.until(isChosen("tea"));
  handle(run, "drop", "B>C accepted");
  run.act({ kind: "cut", from: "A", to: "B" });
  run.until(knows("A", "tea"));
  run.act({ kind: "cut", from: "B", to: "A" });
}

/** B has promised 1.C. Both accepts are slow. */
function twoSlowAccepts(run: Run): void {
  slowTea(run);
  submit(run, "C", "coffee");
  run.until(holds("C", "coffee"));
  handle(run, "hold", "C>B accept", "C>B accepted");
}

/** The old accept arrives first. */
function deliverBoth(run: Run): void {
  handle(run, "release", "A>B accept");
  run.until(arrived("A>B accept"));
  run.until((moment) => knows("A", "tea")(moment) || arrived("B>A nack")(moment));
  handle(run, "release", "C>B accept");
  run.until(knows("C", "coffee"));
}

function isWriting({ nodes }: Moment): boolean {
  return nodes.get("B")!.disk.writing?.includes("tea") ?? false;
}

export const SURVIVE_A_CRASH: Lesson = {
  id: "crashes",
  title: "What must survive a crash",
  puzzles: ["forget-disk", "speak-before-save"],
  visibility: { numbers: true, promises: true },
  steps: [{
    caption: "A and B have chosen tea, but B keeps its vote only in memory. Switch B off and on.",
    start: { rule: "forget-disk" },
    before: chooseTeaAtAB,
    options: inOrder(OFF, ON),
  }, {
    caption: "C asks B for a promise. What will B report?",
    play: (run) => submit(run, "C", "coffee"),
    ring: ["C>B"],
    options: ask(
      right("Nothing", "It has forgotten tea, and so C proposes coffee."),
      wrong("Tea", "It has forgotten tea."),
    ),
  }, {
    caption: "Now C has learned coffee, and A tea. So B must write its drink to disk before it answers.",
    play: chooseCoffee,
    ring: ["≠"],
  }, {
    caption: "Is the drink enough? B has promised 1.C, and accepted nothing. Switch it off and on.",
    start: { rule: "forget-disk" },
    before: twoSlowAccepts,
    options: inOrder(OFF, ON),
  }, {
    caption: "B forgot its promise. It accepted the old tea, then the coffee. So promises must be on disk too.",
    play: deliverBoth,
    ring: ["≠"],
  }, {
    caption: "Again, with the promise on disk. B finds it, refuses the old tea, and nobody disagrees.",
    announces: true,
    start: {},
    visibility: { disks: true },
    before: (run) => {
      twoSlowAccepts(run);
      restart(run, "B");
    },
    play: deliverBoth,
  }, {
    caption: "B writes first, and answers later. Cut its power while it writes.",
    start: { slowDisks: true },
    visibility: { disks: true },
    before: (run) => {
      cut(run, "A", "C");
      submit(run, "A", "tea");
      run.until(isWriting);
    },
    ring: ["disk B"],
    options: inOrder({ label: "Cut B’s power", play: (run) => switchOff(run, "B") }),
  }, {
    caption: "Has B misled anybody?",
    options: ask(
      wrong("Yes", "Its answer had not left."),
      right("No", "Its answer had not left."),
    ),
  }, {
    caption: "B returns, A asks again, and tea is chosen. An acceptor saves first, then speaks.",
    notes: ["Papers call the disk *stable storage*."],
    play: (run) => {
      switchOn(run, "B");
      run.until(knows("A", "tea"));
    },
  }],
};
