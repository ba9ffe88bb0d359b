import { platform } from "../../system/platform/platform.ts";
import { sleep } from "../../system/platform/steady_timers.ts";

/** The period of the shared timer: half of the shortest retransmission delay. */
const PERIOD_MS = 25;
/** A timer that has lasted this many periods gets its own system timer, so that long waits cause no work. */
const MAX_PERIODS = 4;

interface Timer {
  readonly dueMs: number;
  periods: number;
  /** `null` once the timer is stopped. */
  fire: (() => void) | null;
  stop: (() => void) | null;
}

/**
 * The timers of a client's calls. Nearly all are stopped early, so they get a costly system timer only when they may
 * fire soon.
 */
export class CallTimers {
  #deferred: Timer[] = [];
  #stopSharedTimer: (() => void) | null = null;
  #isClosed = false;

  /** Calls `fire` after the delay. Returns a function that cancels the timer. */
  start(delayMs: number, fire: () => void, nowMs: number = performance.now()): () => void {
    if (delayMs < PERIOD_MS || this.#isClosed) return platform.startTimer(delayMs, fire);
    const timer: Timer = { dueMs: nowMs + delayMs, periods: 0, fire, stop: null };
    this.#defer(timer);
    return () => {
      timer.fire = null;
      timer.stop?.();
    };
  }

  /** Leaves no system timer behind once the calls have stopped theirs. */
  close(): void {
    this.#isClosed = true;
    this.#stopSharedTimer?.();
    this.#tick();
  }

  #defer(timer: Timer): void {
    this.#deferred.push(timer);
    this.#stopSharedTimer ??= platform.startTimer(PERIOD_MS, () => this.#tick());
  }

  #tick(): void {
    const timers = this.#deferred;
    const nowMs = performance.now();
    this.#deferred = [];
    this.#stopSharedTimer = null;
    for (const timer of timers) {
      if (timer.fire === null) continue;
      const leftMs = timer.dueMs - nowMs;
      if (leftMs >= PERIOD_MS && ++timer.periods < MAX_PERIODS && !this.#isClosed) this.#defer(timer);
      else timer.stop = platform.startTimer(Math.max(leftMs, 0), timer.fire);
    }
  }
}

/** The wait before a retry. Unlike a call's timeout, it ends even if a test has stopped its fake clock. */
export const pause: (ms: number) => Promise<void> = sleep;
