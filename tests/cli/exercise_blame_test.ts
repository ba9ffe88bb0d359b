import { blame, type MissedGoal } from "../../src/cli/exercise/blame.ts";
import { type Answer, loadAnswers, partsOf } from "../../src/cli/exercise/files.ts";
import { compose, type PartName, WITH_LEASE } from "../../src/learn/exercises/parts.ts";
import { planOf } from "../../src/learn/exercises/plan.ts";
import { Simulation } from "../../src/learn/exercises/simulation.ts";
import { assert, assertMatch } from "../assert.ts";
import { CORRECT, type Edit, edited } from "../learn/exercises/lazy_answers.ts";
import { systemTest } from "../permissions.ts";
import { Folder } from "./exercise_folder.ts";

const TESTS = new URL("../", import.meta.url).href;

function simulate(answers: readonly Answer[]): Simulation {
  const candidate = { Node: compose(WITH_LEASE, partsOf(answers)), takeOutput: () => [] };
  const run = new Simulation(planOf(10_000, []), candidate).run();
  const error = run.thrown?.error;
  // The frames of the tests would count as a user's code.
  if (error instanceof Error) error.stack = error.stack!.split("\n").filter((line) => !line.includes(TESTS)).join("\n");
  return run;
}

/** Stands in for grading alone: an answer misses a goal if it throws in one run, or if it is among `flawed`. */
function missIf(...flawed: PartName[]): (answer: Answer) => MissedGoal | undefined {
  return (answer) => {
    const run = simulate([answer]);
    if (run.thrown === null && !flawed.includes(answer.exercise.name)) return undefined;
    return { run, problem: { text: "" }, goal: answer.exercise.goals[0]! };
  };
}

/** Returns the message for what a node throws if three answers have these edits. */
async function messageFor(
  edits: Partial<Record<PartName, Edit[]>>,
  missOf: (answer: Answer) => MissedGoal | undefined,
): Promise<string> {
  using folder = new Folder();
  for (const name of ["acceptor", "resolution", "lease"] as const) {
    Deno.writeTextFileSync(folder.pathOf(name), edited(CORRECT[name], edits[name] ?? []));
  }
  const answers = await loadAnswers(folder.path);
  const { thrown } = simulate(answers);
  assert(thrown !== null, `no node has thrown after: ${JSON.stringify(edits)}`);
  return blame(thrown.error, answers, missOf).message.replaceAll(`${folder.path}/`, "");
}

/** The correct answer to exercise 2 throws when it uses what this lease has broken. */
const NO_BROADCAST: Edit = ["this.offerSoon();", "{ this.offerSoon(); this.broadcast = null; }"];
const NO_VALUE: Edit = ["proposeValue(this.nextEntry())", "proposer.proposedValue = undefined"];

systemTest("exercise names the faulty one of several answers, and its line if it threw the error", async () => {
  const cases: readonly (readonly [PartName, Edit, RegExp])[] = [
    // The answer to exercise 2 mentions nextEntry too.
    ["lease", ["nextEntry(): unknown {", "nextEntry() { return;"], /^5_lease.ts:34: nextEntry returned undefined/],
    ["lease", ["super.learn(entry);", 'throw "not yet";'], /^5_lease.ts:45: not yet/],
    ["lease", ["super.learn(entry);", "throw 7;"], /^5_lease.ts: 7 was thrown/],
    ["lease", ["super.learn(entry);", 'throw new Error("see 1_acceptor.ts");'], /^5_lease.ts:45: see/],
    // The correct safeValue returns the undefined that it was given.
    ["resolution", NO_VALUE, /^2_resolution.ts: .* misses the goal "safe".*safeValue returned undefined/],
    ["lease", NO_BROADCAST, /^5_lease.ts: .*not a function/],
  ];
  for (const [wrong, edit, expected] of cases) {
    assertMatch(await messageFor({ [wrong]: [edit] }, missIf(wrong)), expected);
  }
});

systemTest("exercise blames the answer that throws when graded alone, even if other answers miss a goal", async () => {
  for (const flawed of ["acceptor", "resolution"] as const) {
    assertMatch(
      await messageFor({ lease: [NO_BROADCAST] }, missIf(flawed)),
      /^5_lease.ts: this.broadcast is not a function/,
    );
  }
});

systemTest("exercise only suspects an answer that does not throw the same error when it is graded alone", async () => {
  const resolution: Edit[] = [["super.timerFired(name);", 'if (this.mark) throw "both"; super.timerFired(name);']];
  const marks: Edit = ["super.start();", "super.start(); this.mark = true;"];
  const messageWith = (...lease: Edit[]) => messageFor({ resolution, lease }, missIf("resolution"));
  assertMatch(await messageWith(marks), /^2_resolution.ts: .* may be why.*: both/);
  // An answer that throws anything alone is likelier than one that only misses a goal.
  assertMatch(
    await messageWith(marks, ["super.learn(entry);", 'throw "other";']),
    /^5_lease.ts: .* may be why.*: both/,
  );
});

systemTest("exercise blames no answer for an error if each meets its goals alone", async () => {
  const message = await messageFor({ lease: [["super.learn(entry);", "this.typo();"]] }, () => undefined);
  assertMatch(message, /^Each answer meets its goals alone.* 5_lease.ts:45: this.typo is not a function/);
});
