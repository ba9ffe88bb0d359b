// Runs the handler of an action, and turns what it does into the end of the attempt.
import { within } from "../../system/platform/within.ts";
import type { HeldClaim } from "./held_claim.ts";
import type { RunningAttempt } from "./types.ts";
import { type AttemptEnd, isResultCall, MAX_ACTION_ERROR } from "../../node/state/actions.ts";
import { MAX_TIMER_BYTES, utf8Bytes } from "../../node/state/limits.ts";
import { fromJson } from "../../node/state/json.ts";

export type Handler = (argument: unknown, attempt: RunningAttempt) => unknown;

/** Returns the handler's result, or throws. One that outlasts the timeout loses its slot, even if it goes on. */
export async function callHandler(handler: Handler, claim: HeldClaim, timeoutMs: number): Promise<unknown> {
  const { given: { id, argument, attempt, attempts }, signal } = claim;
  const running = Promise.allSettled([handler(argument, { id, attempt, attempts, signal })]);
  const [outcome] = await within(timeoutMs, running) ?? [];
  if (outcome?.status === "fulfilled") return outcome.value;
  if (outcome !== undefined) throw outcome.reason;
  const reason = `the handler has taken over ${timeoutMs} ms: raise timeoutMs of work if it needs that`;
  claim.abort(reason);
  throw new Error(reason);
}

/** Ends an action whose side effect has happened, so that it is not repeated. */
function unrecordable(reason: string): AttemptEnd {
  const error = `it has run, but its result cannot be recorded: ${reason}`;
  return { error: error.slice(0, MAX_ACTION_ERROR).toWellFormed(), retry: false };
}

/** `commands` is absent if the worker has only the machine's type. */
export function endWithResult(result: unknown, commands: object | undefined): AttemptEnd {
  if (result === undefined || result === null) return {};
  let text: string;
  try {
    text = JSON.stringify(result) ?? "null";
  } catch {
    return unrecordable("it is not JSON");
  }
  if (utf8Bytes(text) > MAX_TIMER_BYTES) return unrecordable(`it takes more than ${MAX_TIMER_BYTES} bytes`);
  // The copy is safe from later changes.
  const command: unknown = fromJson(text);
  if (isResultCall(command) && (commands === undefined || Object.hasOwn(commands, command[0]))) return { command };
  return unrecordable(`return nothing, or ["NAME", ARGUMENT] with a command of the machine, but not ${text}`);
}
