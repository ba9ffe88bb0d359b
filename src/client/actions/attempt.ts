// Runs the handler of an action, and turns what it does into the end of the attempt.
import { within } from "../../system/platform/within.ts";
import type { HeldClaim } from "./claim_keeper.ts";
import type { RunningAttempt } from "./types.ts";
import { type AttemptEnd, type Claim, isResultCall, MAX_ACTION_ERROR } from "../../machine/actions/worker_protocol.ts";
import { MAX_TIMER_BYTES, utf8Bytes } from "../../store/limits.ts";
import { fromJson } from "../../common/json.ts";
import { findNonJson, TOO_LARGE } from "../../common/json_check.ts";
import { fnv1a } from "../../common/hash.ts";
import { check } from "../../machine/define/item_schemas.ts";
import type { StandardSchema } from "../../machine/define/schema.ts";
import { withoutUndefined } from "../../machine/run/call.ts";

export type Handler = (argument: unknown, attempt: RunningAttempt) => unknown;

/** What a worker knows of its action. It has no `commands` or `schema` if it has only the machine's type. */
export interface WorkedAction {
  readonly name: string;
  readonly version: number;
  readonly commands?: object | undefined;
  readonly schema?: StandardSchema | undefined;
}

/**
 * Says why the handler would misread an argument; `undefined` if it would not. The nodes check only their own schema,
 * and the worker may be of a build that they have not accepted. `ignored` is that of the `ClaimAnswer`.
 */
export function misreadingOf(
  { name, schema }: WorkedAction,
  { argument }: Claim,
  ignored: readonly number[],
): string | undefined {
  if (schema === undefined) return undefined;
  try {
    return check(schema, () => structuredClone(argument), "value")
      .find(({ kind }) => !ignored.includes(fnv1a(`${name} ${kind}`)))?.text;
  } catch (error) {
    return `its schema has thrown ${error}`;
  }
}

/** What `callHandler` returns if the handler has stopped because its signal has aborted. */
export const INTERRUPTED: unique symbol = Symbol("interrupted");

/** Returns the handler's result, or throws. After the timeout, `onTimeout` gets a promise for the handler's end. */
export async function callHandler(
  handler: Handler,
  claim: HeldClaim,
  timeoutMs: number,
  onTimeout: (running: Promise<unknown>) => void,
): Promise<unknown> {
  const { given: { id, argument, attempt, attempts }, signal } = claim;
  let hasReadSignal = false;
  const given = Object.defineProperty({ id, attempt, attempts, signal }, "signal", {
    get(): AbortSignal {
      hasReadSignal = true;
      return signal;
    },
    // The property must stay writable, because a wrapper of the handler may replace it.
    set(value: AbortSignal): void {
      Object.defineProperty(this, "signal", { value, writable: true });
    },
  });
  const running = Promise.allSettled([handler(argument, given)]);
  const [outcome] = await within(timeoutMs, running) ?? [];
  if (outcome?.status === "rejected") throw outcome.reason;
  // A handler that has never looked at its signal cannot have stopped early because of it.
  if (outcome !== undefined) return outcome.value ?? (hasReadSignal && signal.aborted ? INTERRUPTED : undefined);
  const reason = `the handler has taken over ${timeoutMs} ms: raise timeoutMs of work if it needs that`;
  claim.abort(reason);
  onTimeout(running);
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
  const call = Array.isArray(result) ? withoutUndefined(result) : result;
  const part = findNonJson(call, MAX_TIMER_BYTES);
  if (typeof part === "string") return unrecordable(`it contains ${part}: return nothing, or a command in plain JSON`);
  const text = part === TOO_LARGE ? null : JSON.stringify(call);
  if (text === null || utf8Bytes(text) > MAX_TIMER_BYTES) {
    return unrecordable(`it takes more than ${MAX_TIMER_BYTES} bytes`);
  }
  // The copy is safe from later changes.
  const command: unknown = fromJson(text);
  if (isResultCall(command) && (commands === undefined || Object.hasOwn(commands, command[0]))) return { command };
  return unrecordable(`return nothing, or ["NAME", ARGUMENT] with a command of the machine, but not ${text}`);
}
