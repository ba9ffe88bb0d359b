import { COMBINED_GOALS, EXERCISES } from "../../../src/learn/exercises/catalog.ts";
import { type Goal, grade, MAX_SEED } from "../../../src/learn/exercises/goal.ts";
import { LEASE_GOALS } from "../../../src/learn/exercises/goals/lease.ts";
import { BASELINES } from "../../../src/learn/exercises/goals/lease_baselines.ts";
import { enumerateOutages } from "../../../src/learn/exercises/goals/lease_outages.ts";
import { storyOf } from "../../../src/learn/exercises/narration.ts";
import { type Answers, BASIC, compose, type NodeClass, WITH_LEASE } from "../../../src/learn/exercises/parts.ts";
import {
  crash,
  isolate,
  MASTER,
  type OutageStep,
  pause,
  type Plan,
  planOf,
} from "../../../src/learn/exercises/plan.ts";
import { Simulation } from "../../../src/learn/exercises/simulation.ts";
import { decodeRunOrStory, encodeStory } from "../../../src/learn/lab/link.ts";
import { assert, assertEquals, assertMatch, assertThrows } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { CORRECT, edited, LAZY } from "./lazy_answers.ts";
import { ENUMERATED_MISTAKES } from "./lazy_lease_answers.ts";
import { load } from "./load.ts";
import { UNUSUAL } from "./unusual_answers.ts";

const LEASE_NODE = compose(WITH_LEASE, {});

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

  for (const [, does, ...edits] of UNUSUAL.filter(([part]) => part === name)) {
    longTest(`exercise ${name}: an answer that ${does} meets every goal`, async () => {
      assertEquals(failures(goals, await load(name, edited(CORRECT[name], edits))), []);
    });
  }

  for (const [does, goalName, verdict, ...edits] of LAZY[name]) {
    const test = name === "resolution" || /empty value|with a timer/.test(does) ? Deno.test : longTest;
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

Deno.test("an exercise seed adds other storms reproducibly, before the usual ones", () => {
  const goal = EXERCISES[0]!.goals[0]!;
  const plansOf = (seed?: number) => {
    const plans: string[] = [];
    const storms = (series: number) => Iterator.from(goal.storms!(series)).take(1);
    grade(
      { ...goal, storms, problem: ({ plan }) => (plans.push(JSON.stringify(plan.steps)), null) },
      {},
      undefined,
      seed,
    );
    return plans;
  };
  assertEquals(plansOf(7), plansOf(7));
  assertEquals(plansOf(7).slice(1), plansOf());
  assertEquals(new Set([0, 7, 8, MAX_SEED].map((seed) => plansOf(seed)[0])).size, 4);
  for (const seed of [-1, 0.5, NaN, MAX_SEED + 1]) assertThrows(() => plansOf(seed), RangeError);
});

Deno.test("an answer that copies old promises unchanged fails at once, with a specific hint", async () => {
  const answers = await load("skipping", edited(CORRECT.skipping, [[/\{ type: "promise".*\}/, "promises.get(name)"]]));
  for (const goal of EXERCISES[3]!.goals.slice(0, 2)) {
    const { failure } = grade(goal, answers);
    assertMatch(storyOf("", failure!, goal.hint).verdict.at(-1)!, /belongs to the instance/);
    assert(failure!.run.events.length < 100);
  }
});

Deno.test("the work limit stops an answer that busy-waits or never becomes idle", async () => {
  for (
    const [code, reason] of [
      ["for (const end = this.env.now() + 1; this.env.now() < end;);", /in a loop/],
      ['while (true) this.out.setTimer("x", 1);', /in a loop/],
      ['for (let i = 0; i < 500; i++) this.out.setTimer("x", 1);', /never come to rest: \d{3,4} events/],
    ] as const
  ) {
    const answers = await load("resolution", edited(CORRECT.resolution, [["super.timerFired(name);", code]]));
    const { run, problem } = grade(EXERCISES[1]!.goals[0]!, answers).failure!;
    assertMatch(`${run.thrown?.error} ${problem.text}`, reason);
  }
});

Deno.test("a pause holds back messages and timers, and late timers hold back only timers", () => {
  for (const [kind, expected] of [["pause", [9000, 9000]], ["late timers", [5, 9000]]] as const) {
    const plan = planOf(10_000, [{ kind, node: "A", atMs: 0, forMs: 9000 }]);
    const { events } = new Simulation(plan, { Node: compose(BASIC, {}), takeOutput: () => [] }).run();
    const firstMs = (input: string) => events.find((event) => event.node === "A" && event.kind === input)?.atMs;
    assertEquals([firstMs("message"), firstMs("timer")], [...expected]);
  }
});

function simulate(plan: Plan, Node: NodeClass = LEASE_NODE): Simulation {
  return new Simulation(plan, { Node, takeOutput: () => [] }).run();
}

for (const [does, ...edits] of ENUMERATED_MISTAKES) {
  longTest(`the enumeration finds two masters in a lease that ${does}`, async () => {
    const { failure } = grade(
      { ...LEASE_GOALS[0]!, storms: () => [] },
      await load("lease", edited(CORRECT.lease, edits)),
    );
    assertMatch(failure?.problem.text ?? "it meets the goal", /both master/);
    assertEquals(failure?.problem.hint, undefined, "the hint blames timers, although isMaster reads the clock");
  });
}

longTest(
  "the enumeration applies every outage and pair of outages to the first master and its successor",
  async () => {
    const Node = compose(WITH_LEASE, await load("lease", CORRECT.lease));
    const found = new Map(BASELINES.map(({ fromMs }) => [fromMs, new Set<string>()]));
    let count = 0;
    for (const plan of enumerateOutages((plan) => simulate(plan, Node))) {
      count++;
      const baseline = BASELINES.find((one) => one.plan.steps[0] === plan.steps[0])!;
      const added = plan.steps.slice(baseline.plan.steps.length) as OutageStep[];
      const { outages } = simulate(plan, Node);
      // A cut of whichever node is master is skipped if there is none.
      for (const step of added.filter(({ node }) => node !== MASTER)) {
        const isStep = ({ kind, node, atMs }: OutageStep) =>
          kind === step.kind && node === step.node && atMs === step.atMs;
        assert(outages.some(isStep), `${JSON.stringify(step)} was skipped in ${JSON.stringify(added)}`);
      }
      const roleOf = (node: string) => node === baseline.master ? "master" : "follower";
      // Leave out the final cut.
      found.get(baseline.fromMs)!.add(added.slice(0, -1).map(({ kind, node }) => `${kind} ${roleOf(node)}`).join(", "));
    }
    const singles = ["pause", "isolate", "crash"].flatMap((kind) => [`${kind} master`, `${kind} follower`]);
    const pairs = singles.flatMap((first) => singles.map((second) => `${first}, ${second}`));
    const missing = (wanted: string[], schedules: Set<string>) => wanted.filter((one) => !schedules.has(one));
    const [firstElections, failovers, retry] = found.values();
    assertEquals(missing([...singles, ...pairs], firstElections!), []);
    assertEquals(missing([...singles, ...pairs], failovers!), []);
    assertEquals(missing(singles, retry!), []);
    assert(count < 8000, `${count} plans make a student wait too long`);
  },
);

longTest("each baseline run ends with the expected master, and a failover starts with a different one", async () => {
  const Node = compose(WITH_LEASE, await load("lease", CORRECT.lease));
  const mastersOf = (plan: Plan) => simulate(plan, Node).masters.flatMap(({ node }) => node ?? []).join(" ");
  assertEquals(BASELINES.map(({ plan }) => mastersOf(plan)), ["A", "B", "C", "C A", "C B", "B C", "A"]);
});

Deno.test("outages of one node overlap only if the plan says so, and a paused node never crashes", () => {
  const steps = [pause("A", 10, 10), isolate("A", 12, 20), crash("A", 14, 1), crash("A", 25, 1)];
  const labelsOf = (hasOverlaps: boolean) =>
    simulate(planOf(40, steps, { hasOverlaps })).events
      .flatMap((event) => event.kind !== "message" && event.kind !== "timer" && event.node === "A" ? event.label : []);
  assertEquals(labelsOf(false), ["start", "paused", "resumed", "crash", "restart", "end"]);
  assertEquals(labelsOf(true), ["start", "paused", "cut off", "resumed", "crash", "restart", "reconnected", "end"]);
});

Deno.test("a node that is down can be cut off only in a plan with overlaps, and is never paused", () => {
  const steps = [crash("A", 10, 10), pause("A", 12, 1), isolate("A", 14, 1), crash("A", 16, 1)];
  const kindsOf = (hasOverlaps: boolean) =>
    simulate(planOf(40, steps, { hasOverlaps })).outages.map(({ kind }) => kind);
  assertEquals(kindsOf(false), ["crash"]);
  assertEquals(kindsOf(true), ["crash", "isolate"]);
});
