// Checks that a teacher's seed changes no verdict on the known answers.
//
//   deno task fault grader-seeds FIRST COUNT
import { COMBINED_GOALS, EXERCISES } from "../../../src/learn/exercises/catalog.ts";
import { type Goal, grade, MAX_SEED } from "../../../src/learn/exercises/goal.ts";
import { storyOf } from "../../../src/learn/exercises/narration.ts";
import type { Answers } from "../../../src/learn/exercises/parts.ts";
import { CORRECT, edited, LAZY } from "./lazy_answers.ts";
import { load } from "./load.ts";
import { UNUSUAL } from "./unusual_answers.ts";

const [first = NaN, count = NaN] = Deno.args.map(Number);
if (![first, count].every((number) => Number.isInteger(number) && number > 0) || first + count - 1 > MAX_SEED) {
  console.error("error: give the first seed and the number of seeds, as in: deno task fault grader-seeds 1 10");
  Deno.exit(2);
}

let verdicts = 0;
let wrong = 0;

function check(title: string, goals: readonly Goal[], answers: Answers, isCorrect: boolean): void {
  for (const goal of goals.filter((goal) => goal.storms !== undefined)) {
    // Passing the same runs again for each seed would double the time. goals_test.ts covers them.
    const fresh = { ...goal, plans: () => [], storms: (seed: number) => seed === 0 ? [] : goal.storms!(seed) };
    for (let seed = first; seed < first + count; seed++, verdicts++) {
      const { failure } = grade(isCorrect ? fresh : goal, answers, undefined, seed);
      if ((failure === null) === isCorrect) continue;
      wrong++;
      console.error(
        `${title}, "${goal.name}", seed ${seed}: ${
          failure === null ? "met" : storyOf("", failure, "").verdict.join(" ")
        }`,
      );
    }
  }
}

const together: Answers = {};
for (const { name, goals } of EXERCISES) {
  const correct = await load(name, CORRECT[name]);
  Object.assign(together, correct);
  check(`shipped ${name}`, goals, {}, true);
  check(`correct ${name}`, goals, correct, true);
  for (const [, does, ...edits] of UNUSUAL.filter(([part]) => part === name)) {
    check(`${name} that ${does}`, goals, await load(name, edited(CORRECT[name], edits)), true);
  }
  for (const [does, missed, , ...edits] of LAZY[name]) {
    check(
      `${name} that ${does}`,
      goals.filter((goal) => goal.name === missed),
      await load(name, edited(CORRECT[name], edits)),
      false,
    );
  }
}
check("all correct answers", COMBINED_GOALS, together, true);
console.log(`${count} seeds: ${verdicts} verdicts, ${wrong} wrong`);
Deno.exitCode = wrong === 0 ? 0 : 1;
