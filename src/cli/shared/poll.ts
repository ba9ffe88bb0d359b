import { pause } from "../../client/transport/call_timers.ts";

/** Repeats `attempt` until its result is truthy or the time is up, and returns the last result. */
export async function pollUntil<T>(attempt: () => T | Promise<T>, timeoutMs: number, pauseMs: number): Promise<T> {
  for (const untilMs = performance.now() + timeoutMs;; await pause(pauseMs)) {
    const result = await attempt();
    if (result || performance.now() >= untilMs) return result;
  }
}
