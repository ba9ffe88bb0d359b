import { LESSONS } from "../../src/lab/lessons/index.ts";
import { begin, LessonProgress } from "../../src/lab/lessons/lesson_progress.ts";
import { disagreement, perform } from "../../src/lab/model/acts.ts";
import { assert, assertEquals } from "../assert.ts";
import { said } from "./said.ts";

/** What the machines say when each caption appears, before the learner does anything there. */
const SAID: readonly (readonly string[])[] = [
  ["A -, B -", "A tea!, B coffee!", "A -, B -", "A -, B no power"],
  ["A -, B -, C -", "A no power, B tea!, C tea!", "A no power, B tea!, C tea!", "A tea!, B tea!, C tea!"],
  [
    "A tea, B coffee, C coffee!",
    "A tea, B coffee, C coffee!",
    "A tea!, B tea!, C coffee!",
    "A tea, B -, C -",
    "A tea, B -, C -",
    "A tea, B coffee, C coffee!",
    "A tea, B coffee, C coffee!",
    "A tea, B coffee, C coffee!",
  ],
  [
    "A tea!, B tea, C -",
    "A tea!, B tea, C -",
    "A tea!, B coffee, C coffee!",
    "A -, B coffee, C coffee!",
    "A -, B coffee, C coffee!",
    "A -, B coffee, C coffee!",
    "A tea, B coffee, C coffee!",
    "A coffee!, B coffee!, C coffee!",
  ],
  [
    "A tea!, B tea, C -",
    "A tea!, B -, C -",
    "A tea!, B coffee, C coffee!",
    "A tea, B -, C coffee",
    "A tea!, B coffee, C coffee!",
    "A tea, B tea, C -",
    "A tea, B no power, C -",
    "A tea!, B tea!, C -",
  ],
  ["A -, B -, C -", "A tea, B -, C coffee", "A tea, B coffee, C coffee!"],
  ["A tea!, B tea!, C tea!", "A cake!, B cake!, C tea!", "A cake!, B cake!, C cake!"],
  [
    "A tea, B -, C coffee",
    "A -, B master, C -",
    "A -, B master, C -",
    "A tea, B master, C tea",
    "A master, B paused, C tea!",
  ],
];

/** Each question comes just before the other machine's accept. */
const DUEL = [
  ...["A>B prepare", "B>A promise", "C>B prepare", "B>C promise", "A>B accept", "B>A nack", "A>B prepare"],
  ...["B>A promise", "C>B accept", "B>C nack", "C>B prepare", "B>C promise", "A>B accept", "B>A nack"],
];

LESSONS.forEach((lesson, index) => {
  Deno.test(`lesson ${index + 1} is true at every caption, whatever the learner answers`, () => {
    for (const choice of [0, 1, 2]) {
      const pupil = new LessonProgress(lesson);
      const seen: string[] = [];
      for (;;) {
        const { scene: { ring = [] }, run } = pupil;
        seen.push(said(run.last));
        if (ring.includes("≠")) assert(disagreement(run.last) !== null, pupil.current.caption);
        while (pupil.options.length > 0) {
          const { options } = pupil;
          const isQuestion = options.length > 1 && !options.every(({ play }) => play !== undefined);
          for (const { label, reply } of options) assert(!isQuestion || reply !== undefined, `"${label}" has no reply`);
          pupil.take(options[choice % options.length]!);
        }
        const { carry } = pupil.current;
        if (carry !== undefined) {
          assertEquals(carry(pupil.run.last, pupil.run), null);
          for (const line of DUEL) perform(pupil.run, line);
          assertEquals(carry(pupil.run.last, pupil.run), "done");
        }
        if (pupil.isLast) break;
        pupil.next();
      }
      // In the second lesson the learner chooses which machine is off.
      if (index !== 1 || choice === 0) assertEquals(seen, SAID[index]);
      for (const step of [seen.length - 1, 1, 0]) {
        pupil.return(step);
        assertEquals(said(pupil.run.last), seen[step], "a step is entered again as it was");
      }
    }
  });
});

Deno.test("C cannot tell the two cases of lesson 4 apart, and both end with tea", () => {
  const [before, after] = LESSONS[3]!.steps.flatMap(({ cases }) => cases === undefined ? [] : [cases.map(begin)]);
  const [arrived, lost] = before!.map(({ last }) => ({
    cards: ["B", "C"].map((name) => ({ ...last.nodes.get(name)!, state: null })),
    letters: last.flights.filter(({ to }) => to === "C").map(({ from, text }) => ({ from, text })),
  }));
  assertEquals(arrived, lost);
  assertEquals(arrived!.letters.length, 1);
  assertEquals(before!.map(({ last }) => said(last)), ["A tea!, B tea, C -", "A -, B tea, C -"]);
  assertEquals(after!.map(({ last }) => said(last)), ["A tea!, B tea, C tea!", "A -, B tea, C tea!"]);
});
