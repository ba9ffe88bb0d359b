// A time limit whose verdict does not depend on pauses of the process, or on the load of the host.
import { threadCpuUsage } from "node:process";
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

/** A reading takes longer than most calls, so it is reused for this long. */
const READING_AGE_MS = 5;
let reading = { atMs: -Infinity, cpuMs: 0 };
/** The global clock is replaced while a user's code runs. */
const now = performance.now.bind(performance);

/** Returns the CPU time of this thread. That of the process would include the other workers. */
export function threadCpuMs(): number {
  if (now() - reading.atMs > READING_AGE_MS) {
    const { user, system } = threadCpuUsage();
    reading = { atMs: now(), cpuMs: (user + system) / 1000 };
  }
  return reading.cpuMs;
}

/**
 * Returns the result of `run`, or `null` if it blocks or needs more CPU time than `limitMs`. Only elapsed time can
 * interrupt a loop, so on a busy host `run` is started again with a longer timeout. It must then discard what it has
 * done.
 */
export function withinCpuTime<T>(
  limitMs: number,
  run: (isRepeat: boolean) => T,
  { longAttemptMs = LONG_ATTEMPT_MS, cpuMs = threadCpuMs }: CpuLimitOptions = {},
): T | null {
  let idleAttempts = 0;
  for (let timeoutMs = SLACK * limitMs, isRepeat = false;; isRepeat = true) {
    const startMs = cpuMs();
    // A run that ends late waits busily for its interruption, which must not count.
    const ended: { result: T; endMs: number }[] = [];
    const tookMs = runWithin(timeoutMs, () => ended.push({ result: run(isRepeat), endMs: cpuMs() })) ?? Infinity;
    // The CPU time is coarse, so it may exceed the elapsed time of a short run.
    const usedMs = Math.min((ended[0]?.endMs ?? cpuMs()) - startMs, tookMs);
    if (usedMs > limitMs) return null;
    if (ended[0] !== undefined) return ended[0].result;
    const isIdle = timeoutMs >= longAttemptMs && usedMs < IDLE_SHARE * timeoutMs;
    if (!isIdle) timeoutMs *= Math.min(SLACK * limitMs / usedMs, MAX_GROWTH);
    else if (++idleAttempts === 2) return null;
  }
}
