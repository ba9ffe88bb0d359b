// Suspend detection: the monotonic clock never jumps, and the wall clock reveals how long the host slept.
import { StepClocks, systemEnv } from "../../../src/system/platform/clock.ts";
import { assert, assertEquals, assertThrows } from "../../assert.ts";

/** Fake clocks. Like `Date.now`, the wall clock has millisecond resolution. */
function clocks() {
  const at = { monotonicMs: 1000, wallMs: 1_700_000_000_000 };
  const env = systemEnv({ monotonicMs: () => at.monotonicMs, wallMs: () => Math.floor(at.wallMs) });
  const advance = (monotonicMs: number, wallMs: number): number => {
    at.monotonicMs += monotonicMs;
    at.wallMs += wallMs;
    return env.nowAtLatest();
  };
  return { env, at, advance };
}

Deno.test("nowAtLatest equals now while both clocks advance together", () => {
  const { env, advance } = clocks();
  for (let i = 0; i < 1000; i++) assertEquals(advance(7.3, 7.3), env.now());
});

Deno.test("a forward wall clock jump counts as a suspend and permanently advances nowAtLatest (L4)", () => {
  const { env, advance } = clocks();
  assertEquals(advance(10, 3010) - env.now(), 3000);
  assertEquals(advance(10, 10) - env.now(), 3000);
  assertEquals(advance(0, 500) - env.now(), 3500);
});

Deno.test("a wall clock jump is detected at the next reading, however late (L4)", () => {
  const { env, advance } = clocks();
  assertEquals(advance(60_000, 61_000) - env.now(), 1000);
});

Deno.test("a backward wall clock jump is ignored, but a later forward jump counts as a suspend", () => {
  const { env, advance } = clocks();
  assertEquals(advance(10, -5000), env.now());
  assertEquals(advance(10, 10), env.now());
  assertEquals(advance(10, 5010) - env.now(), 5000, "losing a lease is safer than a stale read");
});

Deno.test("NTP slewing is not mistaken for a clock jump", () => {
  const { env, advance } = clocks();
  // NTP's maximum slew of 500 ppm, sampled ten times a second for a minute.
  for (let i = 0; i < 600; i++) advance(100, 100.05);
  assert(env.nowAtLatest() - env.now() <= 40, `${env.nowAtLatest() - env.now()} ms`);
});

Deno.test("nowAtLatest is monotonic and never less than now", () => {
  const { env, at, advance } = clocks();
  let last = -Infinity;
  for (const wallMs of [5, 500, -2000, 40, 30, 19, 21, -1]) {
    const latestMs = advance(1, wallMs);
    assert(latestMs >= env.now() && latestMs >= last, `${latestMs} at ${at.monotonicMs}`);
    last = latestMs;
  }
});

Deno.test("systemEnv reads the real clocks and returns random numbers in [0, 1)", () => {
  const env = systemEnv();
  const before = performance.now();
  assert(env.nowAtLatest() - before < 1000);
  assert(env.random() >= 0 && env.random() < 1);
});

Deno.test("StepClocks freezes time during a step and resumes afterwards, even if the step throws", () => {
  let nowMs = 1;
  const clocks = new StepClocks({ monotonicMs: () => nowMs, wallMs: () => 100 + nowMs });
  const seen: number[] = [];
  const step = () => {
    nowMs++;
    seen.push(clocks.monotonicMs(), clocks.wallMs());
    throw new Error("planted");
  };
  for (let count = 0; count < 2; count++) assertThrows(() => clocks.hold(step), Error);
  assertEquals([...seen, clocks.monotonicMs(), clocks.wallMs()], [1, 101, 2, 102, 3, 103]);
});
