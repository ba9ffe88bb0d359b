import { LESSONS } from "../../src/lab/lessons/index.ts";
import { begin, LessonProgress } from "../../src/lab/lessons/lesson_progress.ts";
import { disagreement, perform } from "../../src/lab/model/actions.ts";
import { assert, assertEquals } from "../assert.ts";
import { summarize } from "./summarize.ts";

/** The expected node states at the start of each step, per lesson. */
const EXPECTED: readonly (readonly string[])[] = [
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

/** Each prepare arrives just before the rival's accept. */
const DUEL = [
  ...["A>B prepare", "B>A promise", "C>B prepare", "B>C promise", "A>B accept", "B>A nack", "A>B prepare"],
  ...["B>A promise", "C>B accept", "B>C nack", "C>B prepare", "B>C promise", "A>B accept", "B>A nack"],
];

LESSONS.forEach((lesson, index) => {
  Deno.test(`lesson ${index + 1} reaches the expected node states at every step, for any answer`, () => {
    for (const choice of [0, 1, 2]) {
      const progress = new LessonProgress(lesson);
      const seen: string[] = [];
      for (;;) {
        const { scene: { ring = [] }, run } = progress;
        seen.push(summarize(run.last));
        if (ring.includes("≠")) assert(disagreement(run.last) !== null, progress.current.caption);
        while (progress.options.length > 0) {
          const { options } = progress;
          const isQuestion = options.length > 1 && !options.every(({ play }) => play !== undefined);
          for (const { label, reply } of options) assert(!isQuestion || reply !== undefined, `"${label}" has no reply`);
          progress.take(options[choice % options.length]!);
        }
        const { manual } = progress.current;
        if (manual !== undefined) {
          assertEquals(manual(progress.run.last, progress.run), null);
          for (const line of DUEL) perform(progress.run, line);
          assertEquals(manual(progress.run.last, progress.run), "done");
        }
        if (progress.isLast) break;
        progress.next();
      }
      // In the second lesson the student chooses which node is off.
      if (index !== 1 || choice === 0) assertEquals(seen, EXPECTED[index]);
      for (const step of [seen.length - 1, 1, 0]) {
        progress.return(step);
        assertEquals(summarize(progress.run.last), seen[step], "going back restores the step");
      }
    }
  });
});

Deno.test("C cannot tell the two cases of lesson 4 apart, and both end with tea", () => {
  const [before, after] = LESSONS[3]!.steps.flatMap(({ cases }) => cases === undefined ? [] : [cases.map(begin)]);
  const [arrived, lost] = before!.map(({ last }) => ({
    cards: ["B", "C"].map((name) => ({ ...last.nodes.get(name)!, state: null })),
    messages: last.flights.filter(({ to }) => to === "C").map(({ from, text }) => ({ from, text })),
  }));
  assertEquals(arrived, lost);
  assertEquals(arrived!.messages.length, 1);
  assertEquals(before!.map(({ last }) => summarize(last)), ["A tea!, B tea, C -", "A -, B tea, C -"]);
  assertEquals(after!.map(({ last }) => summarize(last)), ["A tea!, B tea, C tea!", "A -, B tea, C tea!"]);
});
