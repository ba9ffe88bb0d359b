// A bug that is no longer found is a property that has gone blind; and the simulator's checkers see what the search finds.
import { GALLERY, planOf } from "../../src/check/gallery.ts";
import { type Model, modelOf } from "../../src/check/model.ts";
import { scheduleOf } from "../../src/check/play.ts";
import { findBug } from "../../src/sim/bugs/index.ts";
import type { Violation } from "../../src/sim/world/events.ts";
import { replay } from "../../src/sim/shrink/replay.ts";
import type { Schedule } from "../../src/sim/shrink/schedule.ts";
import { tellStory } from "../../src/sim/report/story.ts";
import { traceSchedule } from "../../src/sim/report/trace.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { searchAll } from "./models.ts";

const MOST_STEPS = 20;

/** What the simulator's checkers see later: they wait for a node to learn it, or for a calm to end. */
const SEEN_EARLY = ["exactly-once", "chain", "liveness"];

/** The nodes of a model propose only when the search says so, so no calm can follow. */
function judgeInWorld(schedule: Schedule, { subject }: Model): Violation | null {
  return replay({ ...schedule, judge: "agreement" }, subject).violation;
}

for (const { bug: name, plan, nodes } of GALLERY) {
  Deno.test(`every interleaving: ${name} is found by a shortest path of at most ${MOST_STEPS} steps`, () => {
    const model = modelOf(planOf(plan)!, nodes, findBug(name));
    const { broken } = searchAll(model);
    assert(broken !== null, `${name} is not found any more`);
    assert(model.bug!.kinds.includes(broken.violation.kind), broken.violation.kind);
    const schedule = scheduleOf(broken, model);
    assert(schedule.events.length <= MOST_STEPS, `${schedule.events.length} events`);
    const inWorld = judgeInWorld(schedule, model)?.kind ?? null;
    if (!SEEN_EARLY.includes(broken.violation.kind)) assertEquals(inWorld, broken.violation.kind);
    const control = judgeInWorld(schedule, modelOf(planOf(plan)!, nodes));
    assertEquals(control, null, "with the rule in place it is broken too");
  });
}

Deno.test("every bug of the models is in the simulator's gallery, once", () => {
  for (const { bug } of GALLERY) assert(findBug(bug) !== undefined, bug);
  assertEquals(new Set(GALLERY.map(({ bug }) => bug)).size, GALLERY.length);
});

Deno.test("a path is told as the simulator tells its stories, and written as its traces are", () => {
  const model = modelOf(planOf("restart")!, 3, findBug("speak-before-save"));
  const { broken } = searchAll(model);
  const schedule = scheduleOf(broken!, model);
  const shrunk = { schedule, violation: broken!.violation, cutShort: false };
  const off = { rule: model.bug!.rule, control: modelOf(planOf("restart")!).subject };
  const plot = { title: "t", command: "c", shrunk, subject: model.subject, off, isShortest: true };
  const story = tellStory(plot).join("\n");
  assertStringIncludes(story, "There is no shorter way");
  assertStringIncludes(story, "crashes");
  assertStringIncludes(story, "With the rule in place the same events break nothing.");

  const lines: string[] = [];
  traceSchedule(schedule, model.subject, { check: "restart" }, broken!.violation, (line) => lines.push(line));
  const [head, ...rest] = lines.map((line) => JSON.parse(line));
  assertEquals([head.trace, head.check, head.founded, head.nodes.length], [1, "restart", true, 3]);
  assertEquals(rest.at(-1).verdict, "agreement");
  assertEquals(rest.slice(0, -1).map(({ event }) => event), schedule.events.map(({ id }) => id));
  const crash = rest.findIndex(({ kind }) => kind === "crash");
  const { node } = rest[crash];
  assertEquals([rest[crash].nodes, rest[crash + 1].nodes[node].instance_number], [{ [node]: null }, 1]);
});
