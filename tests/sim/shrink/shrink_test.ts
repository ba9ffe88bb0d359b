import { scheduleOf, type Step, write } from "./schedule_builder.ts";
import { findBug } from "../../../src/sim/bugs/index.ts";
import { replay } from "../../../src/sim/shrink/replay.ts";
import { record, type Schedule } from "../../../src/sim/shrink/schedule.ts";
import { shrink } from "../../../src/sim/shrink/shrink.ts";
import { runStorm } from "../../../src/sim/storms/storm.ts";
import type { Subject } from "../../../src/sim/storms/subject.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest, scaledTest } from "../../permissions.ts";
import { LOST_VOTE, NOISY } from "./schedules.ts";

const { subject } = findBug("forget-disk")!;

/** Records the first storm with a violation of this kind. */
function recordFirst(subject: Subject, kind: Schedule["judge"]): ReturnType<typeof record> {
  for (let seed = 0; seed < 300; seed++) {
    const genes = { seed, forks: [] };
    if (runStorm(genes, subject).violation?.kind === kind) return record(genes, subject);
  }
  throw new Error(`no storm breaks ${kind}`);
}

Deno.test("a replayed counterexample fails with the planted bug and passes without it", () => {
  const schedule = scheduleOf(LOST_VOTE);
  assertEquals(replay(schedule, subject).violation?.kind, "agreement");
  assertEquals(replay(schedule, {}).violation, null);
});

Deno.test("a replay delivers only scheduled datagrams and skips impossible events", () => {
  const { schedule, violation } = replay(scheduleOf([write(0, "A", "x"), "B>A promise", "B>C nack"]), {});
  assertEquals([schedule.events.length, violation], [1, null]);
});

Deno.test("a replay returns a schedule with payloads that replays identically, also through JSON", () => {
  const first = replay(scheduleOf(LOST_VOTE), subject);
  const texts = first.schedule.events.flatMap(({ act }) => act.kind === "deliver" ? [act.letter.text] : []);
  assertEquals(
    JSON.parse(texts[0]!).message,
    { type: "prepare", proposalId: { number: 1, node: "A" }, instanceNumber: 1, clusterId: "first" },
  );
  assertEquals(replay(first.schedule, subject), first);
  const json = JSON.parse(JSON.stringify(first.schedule));
  assertEquals(replay(json, subject), first);
});

Deno.test("a replay never fires a timer early", () => {
  const { schedule } = replay(scheduleOf([{ kind: "timer", node: "A", name: "sync" }]), {});
  assert(schedule.events[0]!.atMs >= 750, `it went off at ${schedule.events[0]!.atMs} ms`);
});

Deno.test("a replay delivers a datagram twice only if it is marked as duplicated", () => {
  const [call, prepare] = scheduleOf([write(0, "A", "x"), "A>B prepare"]).events;
  assert(prepare?.act.kind === "deliver");
  const twice = [call!, { ...prepare, act: { ...prepare.act, again: true } }, { ...prepare, id: 3 }];
  assertEquals(replay({ ...scheduleOf([]), events: twice }, {}).schedule.events.length, 3);
  const once = [call!, prepare, { ...prepare, id: 3 }];
  assertEquals(replay({ ...scheduleOf([]), events: once }, {}).schedule.events.length, 2);
});

Deno.test("the shrinker removes exactly the irrelevant events", () => {
  const shrunk = shrink(scheduleOf(NOISY), subject);
  assert(shrunk !== null && !shrunk.cutShort);
  assertEquals(
    shrunk.schedule.events.map(({ act }) => act.kind),
    scheduleOf(LOST_VOTE).events.map(({ act }) => act.kind),
  );
  assertEquals(shrunk.violation.kind, "agreement");
  for (const dropped of shrunk.schedule.events) {
    const events = shrunk.schedule.events.filter((event) => event !== dropped);
    assertEquals(replay({ ...shrunk.schedule, events }, subject).violation, null, `event ${dropped.id} is not needed`);
  }
});

longTest("the shrinker collapses a retried request into one call to the node that handled it", () => {
  const [, ...rest] = LOST_VOTE;
  const requests = [
    write(0, "C", "x"),
    { kind: "retry", client: 0, node: "A" },
    "client0>A requests",
    "A>client0 responses",
    "client0>A requests",
  ] as const;
  const withRetry: Step[] = [...requests.slice(0, 1), "client0>C requests", ...requests.slice(1), ...rest.slice(0, 5)];
  const later = [write(0, "C", "y"), "client0>C requests"];
  const steps = [...withRetry, { kind: "give_up", client: 0 } as const, ...later, ...rest.slice(6)];
  const shrunk = shrink({ ...scheduleOf(steps), shortcuts: ["saves", "joins"] }, subject);
  assertEquals(
    shrunk?.schedule.events.map(({ act }) => act.kind === "call" ? `${act.client} asks ${act.node}` : act.kind),
    scheduleOf(LOST_VOTE).events.map(({ act }) => act.kind === "call" ? `${act.client} asks ${act.node}` : act.kind),
  );
});

longTest("the shrinker is deterministic, and returns null if the violation does not reproduce", () => {
  const schedule = scheduleOf(NOISY);
  assertEquals(shrink(schedule, subject), shrink(schedule, subject));
  assertEquals(shrink(schedule, {}), null);
  assertEquals(shrink({ ...schedule, judge: "validity" }, subject), null);
});

Deno.test("the shrinker returns its best schedule so far when its budget runs out", () => {
  const shrunk = shrink(scheduleOf(NOISY), subject, 100);
  assert(shrunk !== null && shrunk.cutShort);
  assert(shrunk.schedule.events.length > LOST_VOTE.length && shrunk.schedule.events.length <= NOISY.length);
  assertEquals(replay(shrunk.schedule, subject).violation?.kind, "agreement");
});

scaledTest(
  "recorded storms reproduce their bugs and shrink to at most 20 events that pass without the bug",
  (scale) => {
    for (const name of scale(["quorum-minus-one"], ["forget-disk", "quorum-minus-one", "lost-accept-is-final"])) {
      const { subject, kinds, control } = findBug(name)!;
      const { result, schedule } = recordFirst(subject, kinds[0]!);
      assertEquals(replay(schedule, subject).violation, result.violation, name);
      const shrunk = shrink(schedule, subject);
      assert(shrunk !== null, name);
      assert(shrunk.schedule.events.length <= 20, `${name}: ${shrunk.schedule.events.length} events`);
      assertEquals(replay(shrunk.schedule, control).violation, null, name);
    }
  },
);

Deno.test("replaying a liveness schedule runs the liveness phase after its last event", () => {
  const schedule = scheduleOf([write(0, "A", "x")], "liveness");
  assertEquals(replay(schedule, {}).violation, null);
  assert(replay(schedule, {}).events > 10, "the liveness phase did not run");
  const { subject: noRetransmit } = findBug("lost-accept-is-final")!;
  const lost = scheduleOf([write(0, "A", "x"), write(1, "C", "y")], "liveness");
  assertEquals(replay(lost, noRetransmit).violation?.kind, "liveness");
});
