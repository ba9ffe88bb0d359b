// Keeps chosen errors from ending the process. The process may be an application's, so all other errors take their
// usual course, and nothing is installed before the first such error.
import process from "node:process";

/** Bounds the search through `cause`, which may be cyclic. */
const MAX_CAUSES = 10;

const survivable = new WeakSet<object>();
let isListening = false;

/** Lets the process go on if this error, or one that it has caused, is not caught. The caller must report it. */
export function survive(error: Error): void {
  survivable.add(error);
  if (isListening) return;
  isListening = true;
  if ("Deno" in globalThis) {
    addEventListener("error", (event) => isSurvivable(event.error) && event.preventDefault());
    addEventListener("unhandledrejection", (event) => isSurvivable(event.reason) && event.preventDefault());
    return;
  }
  // A lasting listener for `uncaughtException` would swallow every error. The monitor runs just before those listeners,
  // also for an unhandled rejection.
  process.on("uncaughtExceptionMonitor", (thrown) => {
    if (isSurvivable(thrown)) process.once("uncaughtException", () => {});
  });
}

function isSurvivable(thrown: unknown, depth = 0): boolean {
  if (typeof thrown !== "object" || thrown === null || depth > MAX_CAUSES) return false;
  return survivable.has(thrown) || isSurvivable((thrown as Error).cause, depth + 1);
}
