import { platform } from "./platform.ts";

/** A timer with a longer delay fires at once. */
const MAX_DELAY_MS = 2 ** 31 - 1;

/** Waits for the promise for at most `ms`. Resolves with `undefined` if it takes longer. */
export function within<T>(ms: number, promise: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const stopTimer = platform.startTimer(Math.min(Math.max(Math.ceil(ms), 0), MAX_DELAY_MS), () => resolve(undefined));
    promise.then(resolve, reject).then(stopTimer);
  });
}
