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
  readonly name: string;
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
  #systemTimer: unknown;
  /** When the system timer fires; `Infinity` if it is not set. */
  #wakeMs = Infinity;

  constructor(readonly system: SystemTimers = SYSTEM_TIMERS) {}

  /** Calls `fire` after the delay, unless the timer is reset or cancelled before. */
  set(name: string, delayMs: number, fire: () => void): void {
    // A subclass may pass anything, and NaN would spoil the order of all timers.
    const dueMs = this.system.now() + (Number(delayMs) || 0);
    this.#timers.set(name, { name, dueMs, fire });
    if (dueMs < this.#wakeMs) this.#schedule(dueMs);
  }

  cancel(name: string): void {
    const timer = this.#timers.get(name);
    if (timer !== undefined) timer.fire = null;
  }

  clear(): void {
    this.#timers.clear();
    if (this.#wakeMs < Infinity) this.system.clear(this.#systemTimer);
    this.#wakeMs = Infinity;
  }

  #schedule(dueMs: number): void {
    if (this.#wakeMs < Infinity) this.system.clear(this.#systemTimer);
    this.#wakeMs = dueMs;
    this.#systemTimer = this.system.set(this.#fireDue, Math.max(Math.ceil(dueMs - this.system.now()), 0));
  }

  readonly #fireDue = (): void => {
    const nowMs = this.system.now();
    const due: Timer[] = [];
    let nextMs = Infinity;
    for (const timer of this.#timers.values()) {
      if (timer.fire === null) continue;
      if (timer.dueMs <= nowMs) due.push(timer);
      else nextMs = Math.min(nextMs, timer.dueMs);
    }
    this.#wakeMs = Infinity;
    if (nextMs < Infinity) this.#schedule(nextMs);
    for (const timer of due.sort((a, b) => a.dueMs - b.dueMs)) {
      const { name, fire } = timer;
      // An earlier timer may have reset or cancelled this one.
      if (fire === null || this.#timers.get(name) !== timer) continue;
      timer.fire = null;
      fire();
    }
  };
}
