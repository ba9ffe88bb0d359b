// Ends attempts. The command that records a result becomes a due timer, in the transaction that deletes the action. So
// it takes effect once, and can wait for a migration or for room without repeating the side effect.
import { type AttemptEnd, MAX_ACTION_ERROR } from "../../../state/actions.ts";
import { MAX_TIMER_BYTES, utf8Bytes } from "../../../state/limits.ts";
import { invalidArgument } from "../../../state/refusals.ts";
import type { Keys } from "../program.ts";
import { resultKey } from "../timer_rows.ts";
import { checkFields } from "./arguments.ts";
import { findClaimed, nextToken } from "./claims.ts";
import { type Action, deleteAction, updateAction } from "./rows.ts";

const MAX_BACKOFF_MS = 3_600_000;

type Request = Readonly<{ name: string; results: readonly (AttemptEnd & { readonly claim: string })[] }>;

export function finishActions(keys: Keys, request: Request, now: number): object {
  checkFields(request, ["name", "results"]);
  const lost: string[] = [];
  for (const result of request.results) {
    const { error, release } = Object(result) as AttemptEnd;
    checkFields(
      result,
      ["claim"],
      error !== undefined ? ["error", "retry"] : release ? ["release"] : ["command", "error", "release"],
    );
    const claimed = findClaimed(keys, request.name, result.claim);
    if (claimed === null) lost.push(result.claim);
    else if (error !== undefined || release) giveUp(keys, claimed[0], result, now);
    else complete(keys, ...claimed, result.command as unknown[] | undefined, now);
  }
  return { lost };
}

function complete(keys: Keys, { id }: Action, version: number, command: unknown[] | undefined, now: number): void {
  deleteAction(keys, id);
  if (command === undefined) return;
  if (utf8Bytes(JSON.stringify(command)) > MAX_TIMER_BYTES) {
    throw invalidArgument(
      `the command takes more than ${MAX_TIMER_BYTES} bytes: store the data first, and pass its key`,
    );
  }
  const [name, argument] = command;
  const stated = { version, result: true, ...(argument === undefined && { omitted: true }) };
  keys.set(resultKey(now, id), JSON.stringify([name, argument ?? null, stated]));
}

function giveUp(keys: Keys, action: Action, { error: text, retry = true, release }: AttemptEnd, now: number): void {
  const { attempts, left, retryMs } = action;
  const token = nextToken(action, now);
  if (release) {
    return updateAction(keys, action, { state: "pending", at: now, left: Math.min(left + 1, attempts), token });
  }
  const error = text!.slice(0, MAX_ACTION_ERROR).toWellFormed() || undefined;
  if (!retry || left <= 0) return updateAction(keys, action, { state: "failed", at: now, token, error });
  const backoffMs = Math.min(retryMs * 2 ** (attempts - left - 1), Math.max(MAX_BACKOFF_MS, retryMs));
  // Actions that have failed together must not return together.
  const jitter = 0.5 + parseInt(token, 16) / 2 ** 33;
  updateAction(keys, action, { state: "pending", at: now + Math.ceil(backoffMs * jitter), token, error });
}
