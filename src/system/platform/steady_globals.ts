// Jest and Vitest fake these globals together with the timers, which would stop a node. The npm package therefore uses
// these in their place (see release/packages.ts).
import { performance as real } from "node:perf_hooks";

/** The fake clock that was read last, and its time. */
let fake: { readonly clock: unknown; readonly atMs: number } = { clock: undefined, atMs: 0 };
/** How far tests have advanced their clocks. */
let advancedMs = 0;

const steadyPerformance = {
  /** The clock that `now` reads. Both test runners use Sinon's fakes, which have the property `clock`. */
  get source(): { now(): number } {
    return "clock" in performance ? real : performance;
  },
  /** Moves with the real clock and with a fake one, and never jumps back. */
  now(): number {
    if (!("clock" in performance)) return performance.now() + advancedMs;
    const latest = { clock: performance.clock, atMs: performance.now() };
    advancedMs += Math.max(latest.atMs - (latest.clock === fake.clock ? fake.atMs : 0), 0);
    fake = latest;
    return real.now() + advancedMs;
  },
};

function steadyMicrotask(run: () => void): void {
  if ("clock" in queueMicrotask) Promise.resolve().then(run);
  else queueMicrotask(run);
}

export { steadyMicrotask as queueMicrotask, steadyPerformance as performance };
