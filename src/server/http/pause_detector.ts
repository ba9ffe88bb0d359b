import { type Clocks, SYSTEM_CLOCKS } from "../../system/platform/clock.ts";

export const SAMPLE_INTERVAL_MS = 250;
/** A longer gap between clock samples counts as a pause. */
const PAUSE_MS = 1000;
/** How long after a pause incoming requests may have been queued during it. */
const STALE_WINDOW_MS = 500;

/**
 * Detects process pauses, such as a suspended VM. Requests queued during one are stale: a proxy may have retried them
 * on other nodes.
 */
export class PauseDetector {
  readonly #timer: ReturnType<typeof setInterval>;
  #lastSample: { readonly monotonicMs: number; readonly wallMs: number };
  #resumedAtMs = -Infinity;

  /** Samples the clocks until `close`. */
  constructor(private readonly clocks: Clocks = SYSTEM_CLOCKS) {
    this.#lastSample = { monotonicMs: clocks.monotonicMs(), wallMs: clocks.wallMs() };
    this.#timer = setInterval(() => this.#sample(), SAMPLE_INTERVAL_MS);
  }

  get hasStaleRequests(): boolean {
    return this.#sample() - this.#resumedAtMs < STALE_WINDOW_MS;
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #sample(): number {
    const now = { monotonicMs: this.clocks.monotonicMs(), wallMs: this.clocks.wallMs() };
    // The monotonic clock may stop while the host is suspended; the wall clock still shows the gap.
    const gapMs = Math.max(now.monotonicMs - this.#lastSample.monotonicMs, now.wallMs - this.#lastSample.wallMs);
    if (gapMs > PAUSE_MS) this.#resumedAtMs = now.monotonicMs;
    this.#lastSample = now;
    return now.monotonicMs;
  }
}
