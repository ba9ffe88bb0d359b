import { cpuUsage } from "node:process";
import { runWithin } from "../../system/platform/run_within.ts";

/** The timeout is a little longer than the limit, so that a quiet host needs only one attempt. */
const SLACK = 1.25;
/** Bounds how much longer the next attempt may take. */
const MAX_GROWTH = 8;
/**
 * An attempt that gets less than this share of a core counts as suspended. After two such attempts, the code counts as
 * blocked.
 */
const IDLE_SHARE = 0.005;

function processCpuMs(): number {
  const { user, system } = cpuUsage();
  return (user + system) / 1000;
}

/**
 * Returns the result of `run`, or `null` if it blocks or needs more CPU time than `limitMs`. Only elapsed time can
 * interrupt a loop, so on a busy host `run` is started again with a longer timeout. It must be repeatable.
 */
export function withinCpuTime<T>(limitMs: number, run: () => T, cpuMs: () => number = processCpuMs): T | null {
  let idleAttempts = 0;
  for (let timeoutMs = SLACK * limitMs;;) {
    const startMs = cpuMs();
    const results: T[] = [];
    runWithin(timeoutMs, () => results.push(run()));
    const usedMs = cpuMs() - startMs;
    if (usedMs > limitMs) return null;
    if (results.length > 0) return results[0]!;
    if (usedMs >= IDLE_SHARE * timeoutMs) timeoutMs *= Math.min(SLACK * limitMs / usedMs, MAX_GROWTH);
    else if (++idleAttempts === 2) return null;
  }
}
