// Scripted counterexamples for the planted lease bugs.
import { SLOW_MASTER } from "./lease_steps.ts";
import { scheduleOf } from "../shrink/schedule_builder.ts";
import { BUGS, findBug } from "../../../src/sim/bugs/index.ts";
import { Replay, replay } from "../../../src/sim/shrink/replay.ts";
import { assert, assertEquals } from "../../assert.ts";
import { LEASE_SCHEDULES, RECONNECT, STALE_READ } from "./lease_schedules.ts";

/** These bugs appear only with clock drift. */
const NEEDS_SLOW_MASTER = ["clocks-beyond-bound", "master-without-margin"];

const SCRIPTED = BUGS.flatMap((bug) => {
  const steps = LEASE_SCHEDULES[bug.name];
  if (steps === undefined) return [];
  return [{
    bug,
    schedule: scheduleOf(steps, bug.kinds[0]!, 1, NEEDS_SLOW_MASTER.includes(bug.name) ? SLOW_MASTER : {}),
  }];
});

for (const { bug: { name, subject, control, kinds }, schedule } of SCRIPTED) {
  Deno.test(`a scripted schedule detects ${name} and passes without the bug`, () => {
    const { violation, schedule: { events } } = replay(schedule, subject);
    assertEquals(violation?.kind, kinds[0]);
    assertEquals(
      events.length,
      schedule.events.length,
      "the violation must occur at the last event",
    );
    assertEquals(replay(schedule, control).violation, null);
  });
}

Deno.test("every scripted lease schedule belongs to a planted bug", () => {
  assertEquals(SCRIPTED.map(({ bug: { name } }) => name), Object.keys(LEASE_SCHEDULES).sort());
});

Deno.test("excessive clock drift causes a stale read but preserves agreement", () => {
  const schedule = scheduleOf([...STALE_READ, ...RECONNECT], "linearizability", 1, SLOW_MASTER);
  // The stale read requires two masters, so tolerate that violation and no other.
  const tolerates = ["mastership"] as const;
  const clocksBeyondBound = findBug("clocks-beyond-bound")!;
  const run = new Replay(schedule, { ...clocksBeyondBound.subject, tolerates });
  for (const event of schedule.events) assert(run.step(event) !== null, `event ${event.id} does not happen`);
  const nodes = [...run.world.hosts.values()].map(({ node }) => node!);
  assertEquals(nodes.map(({ instanceNumber }) => instanceNumber), [4, 4, 3]);
  assertEquals([nodes[0]!.state.machine.read(""), nodes[1]!.state.machine.read("")], ["x", "x"]);
  assertEquals(run.world.violation, null, "nobody disagrees");
  const violation = run.finish();
  assertEquals(violation?.kind, "linearizability");
  assert(violation?.message.includes("read"), violation?.message);
  assertEquals(replay(schedule, { ...clocksBeyondBound.control, tolerates }).violation, null);
});
