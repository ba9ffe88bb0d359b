import { startSteadyTimer } from "./steady_timers.ts";

export interface SystemTimers {
  set(fire: () => void, delayMs: number): unknown;
  clear(id: unknown): void;
  /** Returns the time on a monotonic clock, in milliseconds. */
  now(): number;
}

export const SYSTEM_TIMERS: SystemTimers = {
  now: () => performance.now(),
  set: (fire, delayMs) => startSteadyTimer(delayMs, fire),
  clear: (cancel) => (cancel as (() => void) | undefined)?.(),
};

interface Timer {
  readonly dueMs: number;
  /** `null` if the timer is not set. */
  fire: (() => void) | null;
}

/**
 * Named timers. Setting a timer again replaces it.
 *
 * A busy node sets and cancels several timers per entry and few of them fire, so they share one system timer, which is
 * rescheduled only for an earlier deadline.
 */
export class Timers {
  readonly #timers = new Map<string, Timer>();
  #systemTimer: { readonly id: unknown; readonly dueMs: number } | null = null;

  constructor(readonly system: SystemTimers = SYSTEM_TIMERS) {}

  /** Calls `fire` after the delay, unless the timer is reset or cancelled before. */
  set(name: string, delayMs: number, fire: () => void): void {
    // A subclass may pass anything, and NaN would spoil the order of all timers.
    const dueMs = this.system.now() + (Number(delayMs) || 0);
    this.#timers.set(name, { dueMs, fire });
    this.#schedule(dueMs);
  }

  cancel(name: string): void {
    const timer = this.#timers.get(name);
    if (timer !== undefined) timer.fire = null;
  }

  clear(): void {
    this.#timers.clear();
    if (this.#systemTimer !== null) this.system.clear(this.#systemTimer.id);
    this.#systemTimer = null;
  }

  #schedule(dueMs: number): void {
    if (this.#systemTimer !== null) {
      if (this.#systemTimer.dueMs <= dueMs) return;
      this.system.clear(this.#systemTimer.id);
    }
    const delayMs = Math.max(Math.ceil(dueMs - this.system.now()), 0);
    this.#systemTimer = { id: this.system.set(() => this.#fireDue(), delayMs), dueMs };
  }

  #fireDue(): void {
    this.#systemTimer = null;
    const nowMs = this.system.now();
    for (const [name, timer] of [...this.#timers].sort((a, b) => a[1].dueMs - b[1].dueMs)) {
      const { dueMs, fire } = timer;
      // An earlier timer may have reset or cancelled this one.
      if (fire === null || this.#timers.get(name) !== timer) continue;
      if (dueMs > nowMs) return this.#schedule(dueMs);
      timer.fire = null;
      fire();
    }
  }
}
