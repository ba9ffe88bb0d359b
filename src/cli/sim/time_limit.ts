import { Watchdog } from "../../server/host/watchdog.ts";
import { globalsRestorer } from "../../server/user_code/stubbed_globals.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { runWithin } from "../../system/platform/run_within.ts";
import { threadCpuMs, withinCpuTime } from "../shared/cpu_limit.ts";

/** The time limit after any call has timed out. It is short because shrinking repeats that call many times. */
const SHRINKING_MS = 200;

/** Promises may run this much longer than the code that has left them behind. A server's watchdog allows as much. */
const PROMISES_MS = 5000;
/** Promises that were interrupted after less processor time than this have only met a pause of the process. */
const PAUSED_CPU_MS = 250;
const ADVICE = "Look for an async function or a .then() callback that loops or calls itself without end.";

/** No public API can interrupt promises. If a later Deno drops this one, `awaitPromisesOf` warns. */
const runMicrotasks: (() => void) | undefined = Reflect.get(Deno, Reflect.get(Deno, "internal"))?.core?.runMicrotasks;

let hasTimedOut = false;

/** Call this before testing a machine, so that another machine's endless call does not shorten its limit. */
export function resetTimeLimit(): void {
  hasTimedOut = false;
}

/**
 * Returns whether a call of the user's state machine has ended within its limit. Only CPU time counts, so a call that
 * has met a pause or a busy host is repeated.
 */
export function endsInTime(limitMs: number, call: (isRepeat: boolean) => void): boolean {
  const restoreGlobals = globalsRestorer();
  const run = (isRepeat: boolean): void => {
    restoreGlobals();
    call(isRepeat);
  };
  const result = hasTimedOut
    ? withinCpuTime(Math.min(limitMs, SHRINKING_MS), run, { longAttemptMs: 0 })
    : withinCpuTime(limitMs, run);
  restoreGlobals();
  hasTimedOut ||= result === null;
  return result !== null;
}

/**
 * Calls `run`, and then runs the promises that the user's code has left behind; `run` may also do that earlier. Rejects
 * if they do not end, because they would block the event loop, and with it Ctrl+C.
 */
export function withPromiseLimit<T>(run: (finishPromises: () => void) => T): Promise<T> {
  const runAndFinish = (): T => {
    const startMs = performance.now();
    const finish = (): void => finishPromises(PROMISES_MS + performance.now() - startMs);
    try {
      return run(finish);
    } finally {
      finish();
    }
  };
  // Microtasks cannot be run from a microtask. In a timer, the queue also has none of ours that could be discarded.
  return new Promise((resolve) => setTimeout(() => resolve(Promise.try(runAndFinish))));
}

/** Runs the queued microtasks. At the limit, it discards the rest and throws. */
function finishPromises(limitMs: number): void {
  const beforeMs = threadCpuMs();
  const hasEnded = Number.isFinite(runWithin(limitMs, () => runMicrotasks?.()));
  if (hasEnded || threadCpuMs() - beforeMs < PAUSED_CPU_MS) return;
  const reason = `your code has left promises behind that were still running after ${Math.floor(limitMs / 1000)} s`;
  throw new ConfigurationError(`${reason}, which would block a node. ${ADVICE}`);
}

/**
 * Waits for the promises that a file has started while it was loaded. They are already running, so nothing can
 * interrupt them, and the process is killed if they do not end.
 */
export async function awaitPromisesOf(path: string): Promise<void> {
  // A worker only loads files that have passed this test.
  if ("WorkerGlobalScope" in globalThis) return;
  if (runMicrotasks === undefined) {
    console.error(`warning: this version of Deno cannot interrupt promises. If sim hangs, kill it. ${ADVICE}`);
  }
  const reason = `sim kills itself, because loading ${path} has started promises that do not end`;
  const watchdog = new Watchdog(escapeForTerminal(`error: ${reason}. ${ADVICE}`));
  watchdog.set(PROMISES_MS);
  await new Promise((resolve) => setTimeout(resolve));
  watchdog.close();
}
