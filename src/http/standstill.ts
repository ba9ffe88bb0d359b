import { type Clocks, SYSTEM_CLOCKS } from "../platform/clock.ts";

/** How often to look at the clocks, in milliseconds. */
export const LOOK_MS = 250;
/** A process that did not look for longer stood still, in milliseconds. */
const STILL_MS = 1000;
/** How long after that requests may still be old ones, in milliseconds. */
const OLD_MS = 500;

/**
 * Notices that the process stood still, for example in a virtual machine that was paused. Requests that came meanwhile are old: their
 * proxies have sent them to other nodes.
 */
export class Standstill {
  readonly #clocks: Clocks;
  readonly #timer: ReturnType<typeof setInterval>;
  #lookedAt: { readonly monotonicMs: number; readonly wallMs: number };
  #wokeAtMs = -Infinity;

  /** Looks at the clocks until `close`. */
  constructor(clocks: Clocks = SYSTEM_CLOCKS) {
    this.#clocks = clocks;
    this.#lookedAt = { monotonicMs: clocks.monotonicMs(), wallMs: clocks.wallMs() };
    this.#timer = setInterval(() => this.#look(), LOOK_MS);
  }

  /** Whether a request that is read now may have waited for long. */
  get hasOldRequests(): boolean {
    return this.#look() - this.#wokeAtMs < OLD_MS;
  }

  /** Stops looking. */
  close(): void {
    clearInterval(this.#timer);
  }

  #look(): number {
    const now = { monotonicMs: this.#clocks.monotonicMs(), wallMs: this.#clocks.wallMs() };
    // The monotonic clock may stop while the machine sleeps. Then the wall clock shows the gap.
    const stillMs = Math.max(now.monotonicMs - this.#lookedAt.monotonicMs, now.wallMs - this.#lookedAt.wallMs);
    if (stillMs > STILL_MS) this.#wokeAtMs = now.monotonicMs;
    this.#lookedAt = now;
    return now.monotonicMs;
  }
}
