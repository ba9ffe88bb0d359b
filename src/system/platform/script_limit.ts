// The time limit through the timeout of `node:vm`. It works everywhere, and is cheap on Deno.
import vm from "node:vm";
import { ignoreErrors } from "./errors.ts";
import { serverPlatform } from "./server_platform.ts";

/**
 * The timer fires this share of the limit late, so that a script that ends in time can return before it, even on a busy
 * host.
 */
const MARGIN_SHARE = 0.02;
/** The timer fires at least this long after the limit. */
const MIN_MARGIN_MS = 50;

const globals: Partial<Record<"run" | "absorb", (() => void) | undefined>> = {};
const context = vm.createContext(globals);
const script = new vm.Script("run()");

/** How long Deno's timer thread may take to interrupt the code once it is due. */
const INTERRUPTION_MS = 200;

const outerScript = new vm.Script("absorb()");
const NEVER_SET = new Int32Array(new SharedArrayBuffer(4));

/**
 * V8 allocates a function that is assigned directly to a property in the old generation. There it would keep all that a
 * call has touched alive until the next major collection.
 */
function setGlobal(name: keyof typeof globals, run: () => void): void {
  globals[name] = run;
}

/** Calls `run`, and returns even if it is interrupted. That is best effort, so safety rests on `StepStatus` instead. */
function absorbInterruption(run: () => void): void {
  const { throwOnInterruption } = serverPlatform;
  if (throwOnInterruption === undefined) return run();
  setGlobal("absorb", () => throwOnInterruption(run));
  try {
    // The nearest native caller is told of the interruption too. Without this script that is the event loop, which
    // would end the process.
    outerScript.runInContext(context);
  } catch (error) {
    if (error !== null) throw error;
  } finally {
    globals.absorb = undefined;
  }
}

/** Returns a warning if `throwOnInterruption` does not work on this runtime; otherwise `null`. */
export function interruptionWarning(): string | null {
  const { throwOnInterruption } = serverPlatform;
  if (throwOnInterruption === undefined) return null;
  // The runtime must not be interrupted while it loads its own modules.
  throwOnInterruption(() => {});
  // This stays false if the timer fires before the wait, as it may on a busy host.
  let isLost = false;
  globals.run = () => {
    ignoreErrors(() =>
      throwOnInterruption(() => {
        isLost = true;
        // A loop could be interrupted seconds late, if it starts while V8 compiles its function in the background.
        Atomics.wait(NEVER_SET, 0, 0);
      })
    );
    isLost = false;
  };
  ignoreErrors(() => script.runInContext(context, { timeout: 5 }));
  globals.run = undefined;
  if (!isLost) return null;
  return "this version of Deno cannot catch a late interruption, so the process may exit if it is paused during a call " +
    "of the state machine: run it under a supervisor, and report the version as a bug of paxos";
}

/** Calls `code`, and interrupts it shortly after the limit. It must return its running time, and must not throw. */
export function runAsScript(limitMs: number, code: () => number, elapsedMs: () => number): void {
  const timeout = Math.ceil(limitMs + Math.max(limitMs * MARGIN_SHARE, MIN_MARGIN_MS));
  // On Deno, an interruption can arrive after the script has returned, and then ends the process.
  const mayBeLate = serverPlatform.throwOnInterruption !== undefined;
  let endsInTime = false;
  setGlobal("run", () => {
    endsInTime = code() < limitMs;
    // A late script therefore waits for its interruption. It spins, so that the watchdog notices if none comes.
    while (mayBeLate && !endsInTime);
  });
  try {
    absorbInterruption(() => {
      try {
        script.runInContext(context, { timeout });
      } catch (error) {
        if (Object(error).code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error;
      }
      if (!mayBeLate || !endsInTime || elapsedMs() < timeout) return;
      // The process was paused just as the script returned, so an interruption may be on its way. A second pause
      // would use up a deadline, so this counts short sleeps instead.
      for (let sleeps = 0; sleeps < INTERRUPTION_MS; sleeps++) Atomics.wait(NEVER_SET, 0, 0, 1);
    });
  } finally {
    globals.run = undefined;
  }
}
