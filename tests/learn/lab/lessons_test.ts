import { EXERCISES } from "../../../src/learn/exercises/catalog.ts";
import { CHALLENGES } from "../../../src/learn/lab/lessons/challenges.ts";
import { LESSONS } from "../../../src/learn/lab/lessons/index.ts";
import type { Lesson, Scene } from "../../../src/learn/lab/lessons/lesson.ts";
import { begin, LessonProgress } from "../../../src/learn/lab/lessons/lesson_progress.ts";
import { deliver, disagreement } from "../../../src/learn/lab/model/actions.ts";
import { costOf } from "../../../src/learn/lab/model/cost.ts";
import { isCharted } from "../../../src/learn/lab/model/visibility.ts";
import { PUZZLE_NAMES } from "../../../src/learn/lab/puzzles/names.ts";
import { assert, assertEquals } from "../../assert.ts";
import { summarize } from "./summarize.ts";

const SEEDS = 4;

/**
 * Per lesson, the node states at the start of each step, and the counts above the diagram if a caption relies on them.
 */
const EXPECTED: readonly (readonly string[])[] = [
  ["A -, B -", "A tea!, B coffee!", "A -, B -", "A -, B no power"],
  ["A -, B -, C -", "A no power, B tea!, C tea!", "A no power, B tea!, C tea!", "A tea!, B tea!, C tea!"],
  [
    "A tea, B juice, C coffee",
    "A tea, B coffee, C coffee!",
    "A tea, B coffee, C coffee!",
    "A tea!, B tea, C coffee!",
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
    "A tea, B coffee, C coffee!",
    "A tea, B tea, C -",
    "A tea, B no power, C -",
    "A tea!, B tea!, C -",
  ],
  ["A -, B -, C -", "A tea, B -, C coffee", "A tea, B coffee, C coffee!"],
  [
    "A -, B -, C -",
    "A -, B -, C -",
    "A tea, B -, C -",
    "A tea, B tea, C -",
    "A tea!, B tea!, C tea!",
    "A tea!, B tea!, C tea!: 12 messages, 2 round trips",
  ],
  [
    "A tea!, B tea!, C tea!",
    "A coffee!, B coffee!, C coffee!: 12 messages, 2 round trips",
    "A coffee!, B coffee!, C coffee!",
    "A juice, B coffee!, C no power",
    "A juice, B coffee!, C no power: 7 messages, 1 round trip",
    "A cocoa!, B cocoa!, C no power",
  ],
  [
    "A juice, B -, C no power",
    "A juice, B -, C no power",
    "A juice!, B juice!, C no power: 11 messages, 2 round trips",
    "A tea, B -, C coffee",
    "A tea, B coffee, C coffee!",
    "A no power, B tea, C -",
    "A no power, B tea!, C tea!",
  ],
  [
    "A tea!, B tea!, C tea!",
    "A no power, B juice!, C tea!",
    "A no power, B juice!, C tea!",
    "A no power, B juice!, C tea!",
    "A no power, B cocoa!, C cocoa!",
    "A no power, B cocoa!, C cocoa!",
  ],
  [
    "A tea!, B tea!, C tea!",
    "A coffee!, B coffee!, C coffee!: 12 messages, 2 round trips",
    "A coffee!, B coffee!, C coffee!",
    "A coffee!, B coffee!, C coffee!: 8 messages, 1 round trip",
    "A cocoa, B coffee!, C coffee!",
    "A cocoa, B coffee!, C coffee!",
  ],
  [
    "A tea!, B tea!, C tea!",
    "A coffee!, B coffee!, C coffee!",
    "A juice!, B juice!, C juice!: 12 messages, 2 round trips",
    "A -, B master, C -",
    "A -, B master, C -: 6 messages, 1 round trip",
    "A tea!, B master, C tea!: 6 messages, 1 round trip",
    "A tea!, B master, C tea!",
    "A master, B paused, C tea!",
    "A master, B tea!, C tea!",
  ],
  ["A tea!, B master, C tea!", "A tea!, B master, C tea!", "A tea!, B master, C tea!"],
  ["A -, B -, C -", "A tea!, B coffee, C coffee!", "A tea!, B tea, C tea!"],
  ["A -, B master, C -", "A master, B master, C -", "A master, B -, C -"],
];

/** Returns the lesson with another seed, which changes all latencies and random delays. */
function withSeed(lesson: Lesson, seed: number): Lesson {
  const reseed = <S extends Scene>(scene: S): S => scene.start ? { ...scene, start: { ...scene.start, seed } } : scene;
  const steps = lesson.steps.map(({ options, ...step }) => ({
    ...reseed(step),
    ...(options && { options: (...given: Parameters<typeof options>) => options(...given).map(reseed) }),
  }));
  return { ...lesson, steps };
}

function describe({ run, chartedFrom, visibility }: LessonProgress, withCost: boolean): string {
  const sent = run.moments.slice(chartedFrom + 1)
    .flatMap(({ flight, isLost }) => flight !== null && isCharted(flight, visibility) ? [{ flight, isLost }] : []);
  return summarize(run.last) + (withCost ? `: ${costOf(sent)}` : "");
}

[...LESSONS, ...CHALLENGES].forEach((lesson, index) => {
  Deno.test(`lesson "${lesson.id}" reaches the expected node states at every step, for any answer and seed`, () => {
    const expected = EXPECTED[index]!;
    for (let choice = 0; choice < SEEDS; choice++) {
      const progress = new LessonProgress(withSeed(lesson, choice + 1));
      const seen: string[] = [];
      const look = () => describe(progress, expected[progress.step]!.includes(":"));
      for (;;) {
        const { scene: { ring = [] }, run, current: { caption, exercise } } = progress;
        seen.push(look());
        if (ring.includes("≠")) assert(disagreement(run.last) !== null, caption);
        for (const { message } of progress.visibility.chain ? run.moments.flatMap(({ flights }) => flights) : []) {
          if (message?.type !== "accept") continue;
          assert(message.proposalId.number !== message.instanceNumber, `an ID looks like its instance: ${caption}`);
        }
        if (run.start.rule === null) assertEquals(run.last.violation, null, caption);
        if (exercise !== undefined) {
          assertEquals(progress.outcome, null);
          exercise.solve(run);
          assertEquals(progress.outcome, "won");
        }
        while (progress.options.length > 0) {
          const { options } = progress;
          const isQuestion = options.length > 1 && !options.every(({ play }) => play !== undefined);
          for (const { label, reply } of options) assert(!isQuestion || reply !== undefined, `"${label}" has no reply`);
          progress.take(options[choice % options.length]!);
        }
        if (progress.isLast) break;
        progress.next();
      }
      // In the second lesson the student chooses which node is off.
      if (index !== 1 || choice % 6 === 0) assertEquals(seen, expected, `seed ${choice + 1}`);
      for (const step of [seen.length - 1, 1, 0]) {
        progress.return(step);
        assertEquals(look(), seen[step], "going back restores the step");
      }
    }
  });
});

Deno.test("a bookmark leads back to the same step and the same nodes, from every stop of every lesson", () => {
  const place = ({ step, run, answer, earlier }: LessonProgress) => [step, summarize(run.last), answer, earlier.length];
  for (const lesson of LESSONS) {
    const progress = new LessonProgress(lesson);
    while (!progress.isAtEnd) {
      const { exercise } = progress.current;
      if (exercise !== undefined) exercise.solve(progress.run);
      if (progress.options.length > 0 && progress.answer === null) progress.take(progress.options.at(-1)!);
      else progress.next();
      const resumed = new LessonProgress(lesson);
      resumed.resume(progress.bookmark);
      assertEquals(place(resumed), place(progress), lesson.id);
    }
  }
});

Deno.test("a bookmark of another version stops at the first step that it does not finish", () => {
  const progress = new LessonProgress(LESSONS[0]!);
  progress.resume(Array(50).fill(["No such option"]));
  assertEquals(progress.step, LESSONS[0]!.steps.findIndex(({ options }) => options !== undefined));
});

Deno.test("a lesson reports a failed attempt at its exercise, and lets the student retry", () => {
  const duel = new LessonProgress(LESSONS.find(({ id }) => id === "backoff")!);
  deliver(duel.run, "A>B prepare", "B>A promise", "A>B accept");
  const masters = new LessonProgress(CHALLENGES[1]!);
  masters.take(masters.options[0]!);
  for (const progress of [duel, masters]) {
    assertEquals([progress.outcome, progress.options], ["lost", []]);
    progress.return(0);
    assertEquals(progress.outcome, null);
  }
});

Deno.test("the lessons introduce every term that Paxos Made Simple assumes", () => {
  const text = LESSONS.flatMap(({ steps }) => steps.flatMap(({ caption, notes = [] }) => [caption, ...notes])).join();
  const terms = [
    "chosen",
    "learned",
    "quorum",
    "proposer",
    "acceptor",
    "learner",
    "prepare",
    "promise",
    "stable storage",
  ];
  for (const term of [...terms, "nack", "sync", "snapshot", "backoff", "instance", "Multi-Paxos", "master", "lease"]) {
    assert(text.includes(`*${term}*`), term);
  }
});

Deno.test("in lessons 8 to 12 the student acts in every step but the last, which names the exercise", () => {
  for (const { id, steps } of LESSONS.slice(7, 12)) assert(steps.slice(0, -1).every(({ options }) => options), id);
  const exerciseOf = ({ id, steps }: Lesson) =>
    /`paxos exercise (\d)`/.exec(steps.at(-1)!.notes?.at(-1) ?? "")?.slice(1).map((number) => `${id} ${number}`) ?? [];
  assertEquals(LESSONS.flatMap(exerciseOf), ["round 1", "resolution 2", "synchronization 3", "skipping 4", "leases 5"]);
});

Deno.test("every exercise is mentioned by a lesson", () => {
  const notes = LESSONS.flatMap(({ steps }) => steps.flatMap(({ notes = [] }) => notes)).join();
  for (const index of EXERCISES.keys()) assert(notes.includes(`paxos exercise ${index + 1}`), `exercise ${index + 1}`);
});

Deno.test("in lesson 4, node C cannot distinguish the two cases, and both choose tea", () => {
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

Deno.test("each question has one right answer, which is first about as often as it is last", () => {
  const { run } = new LessonProgress(LESSONS[1]!);
  const questions = LESSONS.flatMap(({ steps }) => steps.map(({ options }) => options?.([], run) ?? []))
    .filter((answers) => answers.some(({ isRight }) => isRight !== undefined));
  for (const answers of questions) assertEquals(answers.filter(({ isRight }) => isRight !== false).length, 1);
  for (const position of [0, -1]) {
    const share = questions.filter((answers) => answers.at(position)!.isRight).length / questions.length;
    assert(share > 0.4 && share < 0.6, `position ${position} is right in ${share} of the questions`);
  }
});

Deno.test("no lesson names a document, which executables and hosted pages lack", () => {
  assertEquals(JSON.stringify(LESSONS).match(/src\/docs|\.md\b/g), null);
});

Deno.test("lessons 3 to 5 link to existing puzzles, first to the one for the rule that they disable first", () => {
  const leading = LESSONS.filter(({ puzzles }) => puzzles !== undefined);
  assertEquals(leading, LESSONS.slice(2, 5));
  for (const { puzzles, steps } of leading) {
    assertEquals(puzzles!.filter((name) => !PUZZLE_NAMES.includes(name)), []);
    assertEquals(puzzles![0], steps[0]!.start!.rule);
  }
});
