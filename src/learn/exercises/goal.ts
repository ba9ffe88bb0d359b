// Goals, and how an answer is graded against one.
import { type Answers, compose, type PartName } from "./parts.ts";
import type { Plan } from "./plan.ts";
import type { Problem, Run } from "./run.ts";
import { type Candidate, Simulation } from "./simulation.ts";

export interface Goal {
  readonly name: string;
  /** What must hold, with its limit. */
  readonly rule: string;
  /** What to look at after a failure. It does not give the solution. */
  readonly hint: string;
  /** The parts of the nodes under test. */
  readonly parts: readonly PartName[];
  /**
   * Fixed runs, the same for every seed. Tight limits belong here, because with enough seeds any random backoff is
   * unlucky once. `simulate` runs the answer without grading it, for plans that depend on what the answer does.
   */
  plans?(simulate: (plan: Plan) => Run): Iterable<Plan>;
  /** Random runs, which a correct answer passes whatever the seed. */
  storms?(seed: number): Iterable<Plan>;
  /**
   * Tests a part without a network. It is called only if all runs have passed, because a failed run also shows how a
   * fault arises.
   */
  search?(candidate: Candidate): Failure | null;
  /** Lets a run end early. */
  isOver?(run: Run): boolean;
  /** Judges a run that has broken no safety rule. */
  problem?(run: Run): Problem | null;
  /** Judges the runs together, if each has passed. The problem that it returns refers to the first run. */
  compare?(runs: readonly Run[]): Problem | null;
  /** Adds what the goal knows about a violation of safety. `simulate` lets it try a variant of the run. */
  explain?(run: Run, violation: Problem, simulate: (plan: Plan) => Run): Problem;
  /**
   * Measures a run, such as its duration, and formats the result. The verdict shows the highest cost. Goals with storms
   * show none.
   */
  readonly cost?: { of(run: Run): number; describe(cost: number): string };
}

/** A goal whose `parts` may still be missing. `forParts` fills them in. */
export type GoalDefinition = Omit<Goal, "parts"> & Partial<Goal>;

/** Tests the goals on nodes with these parts, except those that name their own. */
export function forParts(parts: Goal["parts"], goals: readonly GoalDefinition[]): Goal[] {
  return goals.map((goal) => ({ parts, ...goal }));
}

export interface Failure {
  readonly run: Run;
  readonly problem: Problem;
}

export interface Grade {
  readonly runs: number;
  /** `null` if the goal measures nothing, or a run had no finite cost. */
  readonly cost: number | null;
  readonly failure: Failure | null;
}

/** How many failing storms are shrunk, to tell the shortest story. */
const STORIES_COMPARED = 5;
/** The limit on the work for all storms of a goal. The shipped parts need less than half of it. */
const MAX_STORM_WORK = 5_000_000;
/** The same limit for the enumerated plans of a goal. An answer that polls reaches it, after about 8 s of CPU time. */
const MAX_ENUMERATION_WORK = 15_000_000;
/** The limit on the work for shrinking one storm. */
const MAX_SHRINK_WORK = 300_000;

export const MAX_SEED: number = 2 ** 32 - 1;

/**
 * Grades these answers, with shipped parts for the rest. A `seed` from 1 to `MAX_SEED` draws additional storms. The
 * default storms still run after them, so no seed makes a goal easier.
 */
export function grade(
  goal: Goal,
  answers: Answers,
  takeOutput: Candidate["takeOutput"] = () => [],
  seed: number = 0,
): Grade {
  if (!Number.isInteger(seed) || seed < 0 || seed > MAX_SEED) {
    throw new RangeError(`the seed is ${seed}: use an integer from 0 to ${MAX_SEED}`);
  }
  const candidate = { Node: compose(goal.parts, answers), takeOutput };
  const plans = goal.plans?.(simulatorOf(candidate)) ?? [];
  let total = gradePlans(goal, plans, candidate, MAX_ENUMERATION_WORK);
  for (const series of new Set([seed, 0])) {
    if (total.failure !== null || goal.storms === undefined) break;
    const { runs, failure } = gradePlans(goal, goal.storms(series), candidate, MAX_STORM_WORK);
    total = { runs: total.runs + runs, cost: null, failure };
  }
  return { ...total, failure: total.failure ?? goal.search?.(candidate) ?? null };
}

function simulatorOf(candidate: Candidate): (plan: Plan) => Run {
  return (plan) => new Simulation(plan, candidate).run();
}

function gradePlans(goal: Goal, plans: Iterable<Plan>, candidate: Candidate, maxWork: number): Grade {
  const attempt = (plan: Plan) => {
    const run = new Simulation(plan, candidate).run(goal.isOver);
    return { run, problem: problemOf(goal, run, candidate) };
  };
  const failures: Failure[] = [];
  const compared: Run[] = [];
  let harmless: Failure | null = null;
  let runs = 0;
  let cost = 0;
  let work = 0;
  for (const plan of plans) {
    const { run, problem } = attempt(plan);
    runs++;
    cost = Math.max(cost, run.thrown ?? run.violation ? Infinity : goal.cost?.of(run) ?? Infinity);
    if (problem?.isHarmless) harmless ??= { run, problem };
    else if (problem !== null) failures.push({ run, problem });
    work += run.work;
    if (goal.compare !== undefined) compared.push(run);
    if (plan.isStorm && work > maxWork) break;
    if (failures.length > 0 && run.work > MAX_SHRINK_WORK / 10) break;
    // Fixed plans continue after a failure, so that the cost covers all of them.
    if (failures.length >= (plan.isStorm ? STORIES_COMPARED : cost === Infinity ? 1 : Infinity)) break;
  }
  const found = failures.length === 0 && harmless !== null ? [harmless] : failures;
  const common = found.length === 0 && goal.compare?.(compared);
  if (common) found.push({ run: compared[0]!, problem: common });
  const [failure = null] = found[0]?.run.plan.isStorm
    ? found.map((one) => shrink(one, attempt)).sort((a, b) => difficultyOf(a) - difficultyOf(b))
    : found;
  return { runs, cost: Number.isFinite(cost) ? cost : null, failure };
}

/**
 * Returns why a run fails, or `null`. Errors and safety violations fail every goal, so no answer can trade safety for
 * speed.
 */
function problemOf(goal: Goal, run: Run, candidate: Candidate): Problem | null {
  const { thrown, violation, wrongStep, events } = run;
  if (thrown !== null) return { text: `${events.at(-1)!.node} stopped with an error.`, causes: [events.length - 1] };
  if (violation !== null) return goal.explain?.(run, violation, simulatorOf(candidate)) ?? violation;
  return wrongStep ?? goal.problem?.(run) ?? null;
}

/**
 * Scores how hard a failed run is to follow. Unusual settings, such as an empty value, count heavily because a reader
 * suspects each one.
 */
function difficultyOf(
  { run: { events, plan, requests }, problem: { untilMs = Infinity, hasTwoValues } }: Failure,
): number {
  const oddities = [plan.lastNumber, requests.some(({ value }) => value === "")].filter(Boolean).length;
  return events.filter(({ atMs }) => atMs <= untilMs).length + 10 * plan.steps.length + 50 * oddities +
    (hasTwoValues ? 0 : 200);
}

/** Leaves out ever smaller groups of steps, as long as the run still fails in the same way. */
function shrink(failure: Failure, attempt: (plan: Plan) => { run: Run; problem: Problem | null }): Failure {
  const kindOf = ({ run, problem }: Failure) =>
    `${run.thrown !== null} ${run.violation !== null} ${problem.isHarmless} ${problem.hasTwoValues}`;
  let budget = MAX_SHRINK_WORK;
  for (let size = Math.ceil(failure.run.plan.steps.length / 2); size > 0 && budget > 0;) {
    const before = failure;
    for (let start = 0; start < failure.run.plan.steps.length && budget > 0;) {
      const { plan } = failure.run;
      const { run, problem } = attempt({ ...plan, steps: plan.steps.toSpliced(start, size) });
      budget -= run.work;
      if (problem !== null && kindOf({ run, problem }) === kindOf(failure)) failure = { run, problem };
      else start += size;
    }
    if (size > 1 || failure === before) size = Math.floor(size / 2);
  }
  return failure;
}
