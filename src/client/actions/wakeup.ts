import { nextTurn, startSteadyTimer } from "../../system/platform/steady_timers.ts";

/** Lets the handlers that end in one turn of the event loop share a report and the next claim. */
export function endOfTurn(): Promise<void> {
  return new Promise(nextTurn);
}

/** A condition variable for the loops of a worker. */
export class Wakeup {
  readonly #waiting = new Set<() => void>();

  /** Call this whenever a condition may have changed. */
  notify(): void {
    for (const check of this.#waiting) check();
  }

  /** Resolves once the condition holds, or the time has passed. */
  until(condition: () => boolean, timeoutMs?: number): Promise<void> {
    return new Promise((resolve) => {
      if (condition()) return resolve();
      const wake = (): void => {
        stopTimer?.();
        this.#waiting.delete(check);
        resolve();
      };
      const check = (): void => void (condition() && wake());
      const stopTimer = timeoutMs === undefined ? null : startSteadyTimer(timeoutMs, wake);
      this.#waiting.add(check);
    });
  }
}
