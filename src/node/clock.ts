import type { Env } from "./ports.ts";

/** The two clocks of a host. */
export interface Clocks {
  /** A monotonic clock, in milliseconds. It may stop while the host is suspended. */
  readonly monotonicMs: () => number;
  /** The wall clock, in milliseconds. It continues during suspension, and jumps when somebody sets it. */
  readonly wallMs: () => number;
}

/** The wall clock is rounded and constantly adjusted. Smaller differences are not jumps, in milliseconds. */
const JUMP_MS = 20;

/** Builds a node's `Env` from the host's clocks and a random source. */
export function envOf({ monotonicMs, wallMs }: Clocks, random: () => number): Required<Env> {
  // The offset between the clocks. A sudden change indicates a suspend or a clock step.
  let aheadMs = wallMs() - monotonicMs();
  let sleptMs = 0;
  return {
    now: monotonicMs,
    nowAtLatest() {
      const nowMs = monotonicMs();
      const jumpMs = wallMs() - nowMs - aheadMs;
      if (Math.abs(jumpMs) > JUMP_MS) {
        // A backward jump means that somebody has set the clock, not that the host was suspended.
        sleptMs += Math.max(jumpMs, 0);
        aheadMs += jumpMs;
      }
      return nowMs + sleptMs;
    },
    wallNow: wallMs,
    random,
  };
}
