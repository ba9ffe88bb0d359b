import { platform } from "../platform/platform.ts";

/** Waits for the promise for at most `ms`. */
export function within(ms: number, promise: Promise<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const stopTimer = platform.startTimer(Math.max(Math.ceil(ms), 0), resolve);
    promise.then(stopTimer).then(resolve);
  });
}
