// Keeps a node running when its state machine leaves a promise or a callback behind that fails.
import { describeWithoutValues } from "../../machine/run/machine_errors.ts";
import type { Composition } from "../../server/host/server.ts";
import { loadComposition } from "../../server/user_code/node_file.ts";

const MAX_TEXT_LENGTH = 1000;
/** Maximum number of errors to log per period. Further ones are counted. */
const MAX_LOGGED = 10;
const PERIOD_MS = 60_000;

/**
 * Like `loadComposition`, but reports a state machine's uncaught errors until `cleanup` is disposed. A client sends the
 * same command to one node after another, so ending the process would end the cluster. Errors of a node class stay
 * fatal, because it may have left the protocol half way.
 */
export async function loadGuarded(
  path: string | undefined,
  master: boolean,
  report: (text: string, redactedText?: string) => void,
  cleanup: DisposableStack,
): Promise<Composition> {
  if (path === undefined) return loadComposition(path, master);
  const { describeUserError, isOurFault } = await import("../../server/user_code/user_file.ts");
  let count = 0;
  const endPeriod = (): void => {
    if (count > MAX_LOGGED) report(`${path}: uncaught errors that were not logged: ${count - MAX_LOGGED}`);
    count = 0;
  };
  const log = (error: unknown): void => {
    if (++count > MAX_LOGGED) return;
    const text = describeUserError(error, path).slice(0, MAX_TEXT_LENGTH).toWellFormed();
    const remark = "(the state machine did not catch this error; the node goes on)";
    report(`${text} ${remark}`, `${path}: ${describeWithoutValues(error)} ${remark}`);
  };
  // The file's top level can fail before it is known what the file exports.
  const early: unknown[] = [];
  let handle = (error: unknown): void => void early.push(error);
  const listener = (event: ErrorEvent | PromiseRejectionEvent): void => {
    const error: unknown = "reason" in event ? event.reason : event.error;
    if (isOurFault(error, path)) return;
    event.preventDefault();
    handle(error);
  };
  const listening = cleanup.use(new DisposableStack());
  listening.adopt(setInterval(endPeriod, PERIOD_MS), clearInterval);
  for (const type of ["error", "unhandledrejection"] as const) {
    addEventListener(type, listener);
    listening.defer(() => removeEventListener(type, listener));
  }
  const composition = await loadComposition(path, master);
  if (composition.createMachine === undefined) listening.dispose();
  handle = composition.createMachine === undefined ? reportError : log;
  for (const error of early.splice(0)) handle(error);
  return composition;
}
