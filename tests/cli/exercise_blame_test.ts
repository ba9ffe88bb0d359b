import { blame } from "../../src/cli/exercise/blame.ts";
import { type Answer, loadAnswers, partsOf } from "../../src/cli/exercise/files.ts";
import { compose, type PartName, WITH_LEASE } from "../../src/learn/exercises/parts.ts";
import { planOf } from "../../src/learn/exercises/plan.ts";
import { Simulation } from "../../src/learn/exercises/simulation.ts";
import { assert, assertMatch } from "../assert.ts";
import { CORRECT, type Edit, edited } from "../learn/exercises/lazy_answers.ts";
import { systemTest } from "../permissions.ts";
import { Folder } from "./exercise_folder.ts";

/** Returns the message for what a node throws if one of three answers has this edit. */
async function messageFor(wrong: PartName, edit: Edit, failsAlone: boolean = true): Promise<string> {
  using folder = new Folder();
  for (const name of ["acceptor", "resolution", "lease"] as const) {
    Deno.writeTextFileSync(folder.pathOf(name), edited(CORRECT[name], name === wrong ? [edit] : []));
  }
  const answers = await loadAnswers(folder.path);
  const candidate = { Node: compose(WITH_LEASE, partsOf(answers)), takeOutput: () => [] };
  const { thrown } = new Simulation(planOf(10_000, []), candidate).run();
  assert(thrown !== null, `no node has thrown after: ${edit[1]}`);
  const missedGoal = ({ exercise }: Answer) => failsAlone && exercise.name === wrong ? exercise.goals[0] : undefined;
  return blame(thrown.error, answers, missedGoal).message.replaceAll(`${folder.path}/`, "");
}

const NO_VALUE: Edit = ["proposeValue(this.nextEntry())", "proposer.proposedValue = undefined"];

systemTest("an error among several answers names the wrong one, and its line if it was thrown there", async () => {
  const cases: readonly (readonly [PartName, Edit, RegExp])[] = [
    // The answer to exercise 2 mentions nextEntry too.
    ["lease", ["nextEntry(): unknown {", "nextEntry() { return;"], /^5_lease.ts:34: nextEntry returned undefined/],
    ["lease", ["super.learn(entry);", 'throw "not yet";'], /^5_lease.ts:45: not yet/],
    ["lease", ["super.learn(entry);", "throw 7;"], /^5_lease.ts: .* misses the goal "one master".*: 7$/],
    ["lease", ["super.learn(entry);", 'throw new Error("see 1_acceptor.ts");'], /^5_lease.ts:45: see/],
    // The correct safeValue returns the undefined that it was given.
    ["resolution", NO_VALUE, /^2_resolution.ts: .* misses the goal "safe".*safeValue returned undefined/],
    // The correct answer to exercise 2 throws when it uses what the lease has broken.
    ["lease", ["this.offerSoon();", "{ this.offerSoon(); this.broadcast = null; }"], /^5_lease.ts: .*not a function/],
  ];
  for (const [wrong, edit, expected] of cases) assertMatch(await messageFor(wrong, edit), expected);
});

systemTest("an error blames no answer if each meets its goals alone", async () => {
  const message = await messageFor("lease", ["super.learn(entry);", "this.typo();"], false);
  assertMatch(message, /^Each answer meets its goals alone.* 5_lease.ts:45: this.typo is not a function/);
});
