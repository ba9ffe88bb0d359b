import { partOf } from "../../src/exercises/answer.ts";
import { COMBINED_GOALS, EXERCISES } from "../../src/exercises/catalog.ts";
import { type Goal, grade } from "../../src/exercises/goal.ts";
import { storyOf } from "../../src/exercises/narration.ts";
import type { Answers, PartName } from "../../src/exercises/parts.ts";
import { decodeRunOrStory, encodeStory } from "../../src/lab/link.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { CORRECT, edited, LAZY } from "./lazy_answers.ts";

async function load(name: PartName, source: string): Promise<Answers> {
  return { [name]: partOf(name, await import(`data:text/typescript,${encodeURIComponent(source)}`)) };
}

function failures(goals: readonly Goal[], answers: Answers): string[] {
  return goals.flatMap((goal) => {
    const { failure } = grade(goal, answers);
    return failure === null ? [] : [`${goal.name}: ${storyOf("", failure, "").verdict.join(" ")}`];
  });
}

for (const { name, goals } of EXERCISES) {
  longTest(`exercise ${name}: the shipped part meets every goal`, () => assertEquals(failures(goals, {}), []));

  longTest(`exercise ${name}: a correct answer meets every goal`, async () => {
    assertEquals(failures(goals, await load(name, CORRECT[name])), []);
  });

  for (const [does, goalName, verdict, ...edits] of LAZY[name]) {
    const test = name === "resolution" ? Deno.test : longTest;
    test(`exercise ${name}: an answer that ${does} misses "${goalName}"`, async () => {
      const goal = goals.find((goal) => goal.name === goalName)!;
      const { failure } = grade(goal, await load(name, edited(CORRECT[name], edits)));
      assert(failure !== null, "it meets the goal");
      assertEquals(failure.run.thrown, null);
      const story = storyOf(name, failure, goal.hint);
      assertMatch(story.verdict.join(" "), verdict);
      assert(story.events.length > 0 && story.events.length <= 60, `the story has ${story.events.length} events`);
      assertEquals(await decodeRunOrStory(await encodeStory(story)), story);
    });
  }
}

longTest("the correct answers meet the combined goals, unless two share a timer's name", async () => {
  const answers = Object.assign({}, ...await Promise.all(EXERCISES.map(({ name }) => load(name, CORRECT[name]))));
  assertEquals(failures(COMBINED_GOALS, answers), []);
  const clashing = await load("lease", edited(CORRECT.lease, [[/"lease"/g, '"retry"']]));
  assert(failures(COMBINED_GOALS.slice(-1), { ...answers, ...clashing }).length > 0);
});

Deno.test("a resolution that waits before its first prepare still meets the goal of taking over", async () => {
  const answer = edited(CORRECT.resolution, [
    ["=== null) this.#prepare();", '=== null) this.out.setTimer("retry", 5 + 10 * this.env.random());'],
  ]);
  const goals = EXERCISES[1]!.goals.filter(({ name }) => name === "takes over");
  assertEquals([goals.length, failures(goals, await load("resolution", answer))], [1, []]);
});
