import { type Clocks, SYSTEM_CLOCKS } from "../../system/platform/clock.ts";
import { MAX_WAIT_MS } from "./pool.ts";

export const SAMPLE_INTERVAL_MS = 250;
/** A longer gap between clock samples counts as a pause. */
const PAUSE_MS = 1000;
/** How long after a pause incoming requests may have been queued during it. */
const STALE_WINDOW_MS = 500;

/**
 * Detects process pauses, such as a suspended VM. Requests queued during one are stale: a proxy may have retried them
 * on other nodes.
 *
 * A slow call of the state machine only delays requests, for as long as they might wait in a pool. Refusing them would
 * let one token's queries block all writes.
 */
export class PauseDetector {
  readonly #timer: ReturnType<typeof setInterval>;
  #lastSample: { readonly monotonicMs: number; readonly wallMs: number; readonly callMs: number };
  #resumedAtMs = -Infinity;
  #delayedAtMs = -Infinity;

  /** Samples the clocks until `close`. */
  constructor(private readonly clocks: Clocks = SYSTEM_CLOCKS, private readonly callMs: () => number = () => 0) {
    this.#lastSample = { monotonicMs: clocks.monotonicMs(), wallMs: clocks.wallMs(), callMs: callMs() };
    this.#timer = setInterval(() => this.#sample(), SAMPLE_INTERVAL_MS);
  }

  get hasStaleRequests(): boolean {
    return this.#sample() - this.#resumedAtMs < STALE_WINDOW_MS;
  }

  /** Read `hasStaleRequests` first, which takes the sample. */
  get hasDelayedRequests(): boolean {
    return this.#lastSample.monotonicMs - this.#delayedAtMs < STALE_WINDOW_MS;
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #sample(): number {
    const now = { monotonicMs: this.clocks.monotonicMs(), wallMs: this.clocks.wallMs(), callMs: this.callMs() };
    // The monotonic clock may stop while the host is suspended; the wall clock still shows the gap.
    const gapMs = Math.max(now.monotonicMs - this.#lastSample.monotonicMs, now.wallMs - this.#lastSample.wallMs);
    const explainedMs = Math.min(now.callMs - this.#lastSample.callMs, MAX_WAIT_MS);
    if (gapMs - explainedMs > PAUSE_MS) this.#resumedAtMs = now.monotonicMs;
    else if (gapMs > PAUSE_MS) this.#delayedAtMs = now.monotonicMs;
    this.#lastSample = now;
    return now.monotonicMs;
  }
}
