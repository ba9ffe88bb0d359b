// Tests the grader with mutants of the correct answers. Fails unless those that meet all goals are exactly the ones in
// survivors.ts.
//
//   deno task fault mutants [EXERCISE_NAME...]
import { EXERCISES } from "../../../src/learn/exercises/catalog.ts";
import { grade } from "../../../src/learn/exercises/goal.ts";
import { CORRECT } from "./lazy_answers.ts";
import { load } from "./load.ts";
import { mutantsOf } from "./mutations.ts";
import { SURVIVORS } from "./survivors.ts";

const names: string[] = EXERCISES.map(({ name }) => name);
for (const word of Deno.args.filter((word) => !names.includes(word))) {
  console.error(`error: there is no exercise "${word}". Use ${names.join(", ")}.`);
  Deno.exit(2);
}

function complain(text: string): void {
  console.error(text);
  Deno.exitCode = 1;
}

for (const { name, goals } of EXERCISES.filter(({ name }) => Deno.args.length === 0 || Deno.args.includes(name))) {
  const cheapestFirst = goals.toSorted((a, b) => Number("storms" in a) - Number("storms" in b));
  const firstFailure = async (source: string) => {
    const answers = await load(name, source);
    return cheapestFirst.values().map((goal) => grade(goal, answers).failure).find((failure) => failure !== null);
  };
  if (await firstFailure(CORRECT[name])) {
    complain(`${name}: the correct answer misses a goal, so the counts mean nothing.`);
  }
  const mutants = mutantsOf(CORRECT[name]);
  const listed = new Set(Object.values(SURVIVORS[name]).flat());
  const counts = { "miss a goal": 0, "throw": 0, "survive and are safe": 0, "survive unexplained": 0 };
  for (const mutant of mutants) {
    const failure = await firstFailure(mutant.source);
    if (failure) counts[failure.run.thrown === null ? "miss a goal" : "throw"]++;
    else if (listed.delete(mutant.name)) counts["survive and are safe"]++;
    else {
      counts["survive unexplained"]++;
      complain(`${name}: ${mutant.name} meets all goals. Add a scenario, or say in survivors.ts why it is safe.`);
    }
  }
  for (const stale of listed) {
    complain(`${name}: ${stale} no longer survives. If that is right, remove it from survivors.ts.`);
  }
  console.log(
    `${name}: ${mutants.length} mutants: ${
      Object.entries(counts).map(([what, count]) => `${count} ${what}`).join(", ")
    }`,
  );
}
