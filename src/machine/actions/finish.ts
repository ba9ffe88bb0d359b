// The built-in call with which a worker reports how its attempts have ended.
import { type AttemptEnd, MAX_ACTION_ERROR } from "./worker_protocol.ts";
import { MAX_TIMER_BYTES, utf8Bytes } from "../../store/limits.ts";
import { invalidArgument } from "../../store/refusals.ts";
import type { Keys } from "../program.ts";
import { checkFields } from "./arguments.ts";
import { findClaimed } from "./claims.ts";
import { complete, failAttempt, release } from "./lifecycle.ts";
import { sharedKey, sweep } from "./shared_claims.ts";

type Request = Readonly<{ name: string; results: readonly (AttemptEnd & { readonly claim: string })[] }>;

export function finishActions(keys: Keys, request: Request, now: number): object {
  checkFields(request, ["name", "results"]);
  const lost: string[] = [];
  for (const result of request.results) {
    const { command, error, retry = true, release: isReleased } = Object(result) as AttemptEnd;
    checkFields(
      result,
      ["claim"],
      error !== undefined ? ["error", "retry"] : isReleased ? ["release"] : ["command", "error", "release"],
    );
    const [action, version] = findClaimed(keys, request.name, result.claim) ?? [];
    if (action === undefined) lost.push(result.claim);
    else if (isReleased) release(keys, action, now);
    else if (error === undefined) complete(keys, action, now, resultTimer(command as unknown[] | undefined, version!));
    else failAttempt(keys, action, now, error.slice(0, MAX_ACTION_ERROR).toWellFormed() || undefined, retry);
  }
  const tokens = new Set(request.results.map(({ claim }) => claim.split(".")[1] ?? ""));
  for (const token of tokens) sweep(keys, sharedKey(request.name, token));
  return { lost };
}

/** Returns the value of the timer that runs a worker's command. */
function resultTimer(command: unknown[] | undefined, version: number): string | undefined {
  if (command === undefined) return undefined;
  if (utf8Bytes(JSON.stringify(command)) > MAX_TIMER_BYTES) {
    throw invalidArgument(
      `the command takes more than ${MAX_TIMER_BYTES} bytes: store the data first, and pass its key`,
    );
  }
  const [name, argument] = command;
  const stated = { version, result: true, ...(argument === undefined && { omitted: true }) };
  return JSON.stringify([name, argument ?? null, stated]);
}
