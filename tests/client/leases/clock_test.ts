import { Deadline, SleepClock } from "../../../src/client/leases/clock.ts";
import { assert, assertEquals } from "../../assert.ts";

Deno.test("a host suspension of two seconds or more is detected and never underestimated", () => {
  for (let startMs = 0; startMs < 1000; startMs += 50) {
    let awakeMs = startMs;
    let sleptMs = 0;
    const clock = new SleepClock(() => awakeMs, () => Math.floor((awakeMs + sleptMs) / 1000));
    for (let tick = 0; tick < 20; tick++) {
      awakeMs += 250;
      assertEquals(clock.sleptMs(), 0);
    }
    for (const suspendMs of [2000, 61_300]) {
      awakeMs += 10;
      sleptMs += suspendMs;
      const seenMs = clock.sleptMs();
      assert(seenMs >= suspendMs && seenMs <= suspendMs + 2000, `${seenMs} for ${suspendMs}`);
      assertEquals(clock.sleptMs(), 0, "once");
    }
  }
});

Deno.test("a renewal sent before a host suspension does not revive an expired lease", () => {
  let awakeMs = 5000;
  let sleptMs = 0;
  const deadline = new Deadline(6000, new SleepClock(() => awakeMs, () => Math.floor((awakeMs + sleptMs) / 1000)));
  deadline.extend(awakeMs + 6000);
  assertEquals(deadline.leftMs(), 6000);
  awakeMs += 1000;
  sleptMs += 60_000;
  assert(deadline.leftMs() < 0);
  // The renewal was sent before the suspension, and its response arrives after it.
  deadline.extend(awakeMs - 500 + 6000);
  assert(deadline.leftMs() < 0);
  deadline.extend(awakeMs + 100 + 6000);
  assertEquals(deadline.leftMs(), 6100, "a renewal sent after resuming extends the lease");
});
