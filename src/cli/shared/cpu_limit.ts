// A time limit whose verdict does not depend on pauses of the process, or on the load of the host.
import { cpuUsage } from "node:process";
import { runWithin } from "../../system/platform/run_within.ts";

/** The timeout is a little longer than the limit, so that a quiet host needs only one attempt. */
const SLACK = 1.25;
/** Bounds how much longer the next attempt may take. */
const MAX_GROWTH = 8;
/**
 * A long attempt that gets less than this share of a core counts as suspended. After two such attempts, the code counts
 * as blocked.
 */
const IDLE_SHARE = 0.005;
/** On a busy host, a process of low priority can wait seconds for a core. */
const LONG_ATTEMPT_MS = 5000;

interface CpuLimitOptions {
  /** Attempts with a shorter timeout do not show that the code is blocked. */
  readonly longAttemptMs?: number;
  readonly cpuMs?: () => number;
}

function processCpuMs(): number {
  const { user, system } = cpuUsage();
  return (user + system) / 1000;
}

/**
 * Returns the result of `run`, or `null` if it blocks or is still running after `limitMs` of CPU time. Only elapsed
 * time can interrupt a loop, so on a busy host `run` is started again with a longer timeout. It must then discard what
 * it has done.
 */
export function withinCpuTime<T>(
  limitMs: number,
  run: (isRepeat: boolean) => T,
  { longAttemptMs = LONG_ATTEMPT_MS, cpuMs = processCpuMs }: CpuLimitOptions = {},
): T | null {
  let idleAttempts = 0;
  for (let timeoutMs = SLACK * limitMs, isRepeat = false;; isRepeat = true) {
    const startMs = cpuMs();
    const results: T[] = [];
    runWithin(timeoutMs, () => results.push(run(isRepeat)));
    if (results.length > 0) return results[0]!;
    const usedMs = cpuMs() - startMs;
    if (usedMs > limitMs) return null;
    const isIdle = timeoutMs >= longAttemptMs && usedMs < IDLE_SHARE * timeoutMs;
    if (!isIdle) timeoutMs *= Math.min(SLACK * limitMs / usedMs, MAX_GROWTH);
    else if (++idleAttempts === 2) return null;
  }
}
