import { platform } from "./platform.ts";

/** Waits for the promise for at most `ms`, which must be finite. Resolves with `undefined` if it takes longer. */
export function within<T>(ms: number, promise: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const stopTimer = platform.startTimer(Math.max(Math.ceil(ms), 0), () => resolve(undefined));
    promise.then(resolve, reject).then(stopTimer);
  });
}
