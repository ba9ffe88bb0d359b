// Planted bugs show that each invariant still detects violations. The simulator confirms the counterexamples.
import { GALLERY, planOf } from "../../../src/sim/model_checker/gallery.ts";
import { type Model, modelOf } from "../../../src/sim/model_checker/model.ts";
import { scheduleOf } from "../../../src/sim/model_checker/to_schedule.ts";
import { findBug } from "../../../src/sim/bugs/index.ts";
import type { Violation } from "../../../src/sim/world/events.ts";
import { replay } from "../../../src/sim/shrink/replay.ts";
import type { Schedule, ScheduledEvent } from "../../../src/sim/shrink/schedule.ts";
import { tellStory } from "../../../src/sim/report/story.ts";
import { traceSchedule } from "../../../src/sim/report/trace.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { searchAll } from "./models.ts";

const MAX_STEPS = 20;
/** The short suite has these bugs, whose searches are small. */
const QUICK = ["accept-promise-not-saved", "own-value-wins", "stale-promise-counts", "value-and-index-apart"];

/** Violations that the simulator detects only later, when a node learns the value or the liveness phase ends. */
const SEEN_EARLY = ["exactly-once", "chain", "liveness"];

/** Checks safety only: a model's nodes never propose on their own, so a liveness phase cannot run. */
function replayInSimulator(schedule: Schedule, { subject }: Model): Violation | null {
  return replay({ ...schedule, judge: "agreement" }, subject).violation;
}

/** The simulator counts no votes in instance 0, and sees a conflict there only when the proposers learn of C's. */
function withVotesDelivered(schedule: Schedule): Schedule {
  const { id, atMs } = schedule.events.at(-1)!;
  const votes = ["A", "B"].map((to, index): ScheduledEvent => {
    const letter = { from: "C", to, type: "accepted", text: "", sentBy: 0 } as const;
    return { id: id + index + 1, atMs, act: { kind: "deliver", letter, again: false } };
  });
  return { ...schedule, events: [...schedule.events, ...votes] };
}

for (const { bug: name, plan, nodes } of GALLERY) {
  const test = QUICK.includes(name) ? Deno.test : longTest;
  test(`the model checker finds ${name} with a counterexample of at most ${MAX_STEPS} steps`, () => {
    const model = modelOf(planOf(plan)!, nodes, findBug(name));
    const { counterexample } = searchAll(model);
    assert(counterexample !== null, `${name} is not found any more`);
    assert(model.bug!.kinds.includes(counterexample.violation.kind), counterexample.violation.kind);
    const found = scheduleOf(counterexample, model);
    const schedule = name === "founds-unasked" ? withVotesDelivered(found) : found;
    assert(schedule.events.length <= MAX_STEPS, `${schedule.events.length} events`);
    const replayed = replayInSimulator(schedule, model)?.kind ?? null;
    if (!SEEN_EARLY.includes(counterexample.violation.kind)) assertEquals(replayed, counterexample.violation.kind);
    const control = replayInSimulator(schedule, modelOf(planOf(plan)!, nodes));
    assertEquals(control, null, "the schedule also fails without the planted bug");
  });
}

Deno.test("the model checker lists each planted bug once, and the simulator knows all of them", () => {
  for (const { bug } of GALLERY) assert(findBug(bug) !== undefined, bug);
  assertEquals(new Set(GALLERY.map(({ bug }) => bug)).size, GALLERY.length);
});

Deno.test("a counterexample uses the simulator's report and trace formats", () => {
  const model = modelOf(planOf("restart")!, 3, findBug("speak-before-save"));
  const { counterexample } = searchAll(model);
  const schedule = scheduleOf(counterexample!, model);
  const shrunk = { schedule, violation: counterexample!.violation, cutShort: false };
  const off = { rule: model.bug!.rule, control: modelOf(planOf("restart")!).subject };
  const plot = { title: "t", command: "c", shrunk, subject: model.subject, off, isShortest: true };
  const story = tellStory(plot).join("\n");
  assertStringIncludes(story, "There is no shorter way");
  assertStringIncludes(story, "crashes");
  assertStringIncludes(story, "With the rule in place the same events break nothing.");

  const lines: string[] = [];
  traceSchedule(schedule, model.subject, { check: "restart" }, counterexample!.violation, (line) => lines.push(line));
  const [head, ...rest] = lines.map((line) => JSON.parse(line));
  assertEquals([head.trace, head.check, head.founded, head.nodes.length], [1, "restart", true, 3]);
  assertEquals(rest.at(-1).verdict, "agreement");
  assertEquals(rest.slice(0, -1).map(({ event }) => event), schedule.events.map(({ id }) => id));
  const crash = rest.findIndex(({ kind }) => kind === "crash");
  const { node } = rest[crash];
  assertEquals([rest[crash].nodes, rest[crash + 1].nodes[node].instance_number], [{ [node]: null }, 1]);
});
