// Runs a learner's code against the goals.
import process from "node:process";
import { format } from "node:util";
import { type Goal, type Grade, grade } from "../../learn/exercises/goal.ts";
import { storyOf } from "../../learn/exercises/narration.ts";
import type { Story } from "../../learn/exercises/story.ts";
import { withoutRealTime } from "../../server/user_code/user_file.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { withinCpuTime } from "../shared/cpu_limit.ts";
import { blame, type MissedGoal } from "./blame.ts";
import { type Answer, partsOf } from "./files.ts";

/** The CPU time that one goal may take. The slowest goal normally takes about ten seconds. */
const GOAL_CPU_MS = 30_000;
/** How many lines of the answer's own output one event of a story shows. */
const MAX_PRINTED_LINES = 3;
/** A printed line is cut to this many characters. */
const MAX_PRINTED_LENGTH = 100;

export interface GoalResult {
  readonly goal: Goal;
  readonly runs: number;
  /** The worst run of the answers, and of the shipped parts; `null` if there is no figure. */
  readonly cost: number | null;
  readonly shippedCost: number | null;
  /** `null` if the goal is met. */
  readonly story: Story | null;
  /** What an answer threw. No goal is graded after that. */
  readonly error: Error | null;
}

/** Yields each result as soon as it is known. */
export function* gradeGoals(
  title: string,
  goals: readonly Goal[],
  answers: readonly Answer[],
  seed?: number,
): Generator<GoalResult> {
  for (const goal of goals) {
    const { runs, cost, failure } = gradeSafely(goal, answers, GOAL_CPU_MS, seed);
    const shippedCost = goal.cost === undefined ? null : grade(goal, {}, undefined, seed).cost;
    const thrown = failure?.run.thrown ?? null;
    const error = thrown && blame(thrown.error, answers, firstMissedGoal);
    const story = failure && storyOf(`${title}: ${goal.name}`, failure, error?.message.split("\n")[0] ?? goal.hint);
    yield { goal, runs, cost, shippedCost, story, error };
    if (error !== null) return;
  }
}

/** Grades one answer with shipped parts for the rest, until it misses a goal. */
export function firstMissedGoal(answer: Answer): MissedGoal | undefined {
  for (const goal of answer.exercise.goals) {
    const { failure } = gradeSafely(goal, [answer]);
    if (failure !== null) return { ...failure, goal };
  }
  return undefined;
}

/** Grades with real time forbidden, the answer's output captured, and a limit in case of an endless loop. */
export function gradeSafely(
  goal: Goal,
  answers: readonly Answer[],
  limitMs: number = GOAL_CPU_MS,
  seed?: number,
): Grade {
  const printed: string[] = [];
  using _ = interceptGlobals((args) => {
    if (printed.length < MAX_PRINTED_LINES) printed.push(format(...args).slice(0, MAX_PRINTED_LENGTH));
  });
  const run = () => grade(goal, partsOf(answers), () => printed.splice(0), seed);
  const result = withoutRealTime(() => withinCpuTime(limitMs, run), { clocksAndRandom: true });
  if (result !== null) return result;
  const files = answers.map(({ path }) => path).join(", ");
  throw new ConfigurationError(
    `${files}: the goal "${goal.name}" did not end within ${limitMs / 1000} s of CPU time. Look for an endless loop: ` +
      "simulated time stands still while your code runs, so wait with this.out.setTimer.",
  );
}

/**
 * Until the result is disposed of, `capture` gets whatever an answer prints, and exiting or sleeping throws. This
 * catches a learner's mistakes. It is not a sandbox.
 */
export function interceptGlobals(capture: (args: unknown[]) => void): Disposable {
  const originals = new DisposableStack();
  const replace = (object: object, name: string, replacement: (...args: unknown[]) => unknown) => {
    const original = Reflect.get(object, name);
    Reflect.set(object, name, replacement);
    originals.defer(() => void Reflect.set(object, name, original));
  };
  const refuse = (reason: string) => () => {
    throw new Error(reason);
  };
  for (const [name, value] of Object.entries(console)) {
    if (typeof value === "function") replace(console, name, (...args) => capture(args));
  }
  replace(console, "assert", (holds, ...args) => holds || capture(["Assertion failed:", ...args]));
  replace(process.stdout, "write", (text) => capture([text]));
  replace(Deno, "exit", refuse("an answer must not end the grader. To stop a run, throw an error."));
  replace(Atomics, "wait", refuse("simulated time stands still while a node sleeps. Wait with this.out.setTimer."));
  return originals;
}
