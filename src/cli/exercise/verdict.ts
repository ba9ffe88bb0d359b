// Runs a learner's code against the goals.
import { format } from "node:util";
import { type Goal, type Grade, grade } from "../../learn/exercises/goal.ts";
import { storyOf } from "../../learn/exercises/narration.ts";
import type { Story } from "../../learn/exercises/story.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { withoutRealTime } from "../../server/user_code/user_file.ts";
import { blame, type Miss } from "./blame.ts";
import { confine } from "./confine.ts";
import { type Answer, partsOf } from "./files.ts";
import { withinCpuTime } from "./cpu_limit.ts";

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
export function* judge(
  title: string,
  goals: readonly Goal[],
  answers: readonly Answer[],
  seed?: number,
): Generator<GoalResult> {
  for (const goal of goals) {
    const { runs, cost, failure } = gradeSafely(goal, answers, GOAL_CPU_MS, seed);
    const shippedCost = goal.cost === undefined ? null : grade(goal, {}, undefined, seed).cost;
    const thrown = failure?.run.thrown ?? null;
    const error = thrown && blame(thrown.error, answers, firstMiss);
    const story = failure && storyOf(`${title}: ${goal.name}`, failure, error?.message.split("\n")[0] ?? goal.hint);
    yield { goal, runs, cost, shippedCost, story, error };
    if (error !== null) return;
  }
}

/** Grades one answer with shipped parts for the rest, until it misses a goal. */
export function firstMiss(answer: Answer): Miss | undefined {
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
  using _ = confine((args) => {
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
