// The built-in calls with which a worker waits for actions, claims them, and renews its claims.
import { type Claim, CLAIM_MS, type ClaimAnswer, MAX_ACTION_BATCH, MAX_CLAIM_MS } from "./worker_protocol.ts";
import { fnv1a } from "../../../state/hash.ts";
import { MAX_KEYED_RESULT_BYTES, utf8Bytes } from "../../../state/limits.ts";
import { refusalOf } from "../../../state/machine_errors.ts";
import { RefusalError } from "../../../state/refusals.ts";
import type { Keys, Program } from "../../replicated/program.ts";
import { paddedTime } from "../../timers/replicated/timer_rows.ts";
import { checkFields } from "./arguments.ts";
import { abandon, beginAttempt, renewClaim } from "./lifecycle.ts";
import { type Action, type ActionState, CLAIMABLE_STATES, isRunning, queueKeyOf, queueOf, readAction } from "./rows.ts";

/** A batch of claims ends once it has this size, so that the action that crosses it still fits in the result. */
const BATCH_BYTES = MAX_KEYED_RESULT_BYTES / 2;

type Failure = Readonly<{ id: string; error: string }>;
type Request = Readonly<{ name: string; limit?: number; version?: number; suspects?: boolean }>;
type Renewal = Readonly<{ name: string; claims: readonly string[]; lease_ms?: number }>;

/** C18 in safety.md. Returns the action and the worker's version; `null` unless `claim` is current. */
export function findClaimed(keys: Keys, name: string, claim: string): readonly [Action, version: number] | null {
  const [, id, token, version] = /^([\w-]{36})\.(\w+)\.([1-9]\d{0,14})$/.exec(claim) ?? [];
  const action = id === undefined ? null : readAction(keys, id);
  return action?.call[0] === name && action.token === token && !action.held ? [action, Number(version)] : null;
}

function dueKeys(keys: Keys, name: string, state: ActionState, now: number, limit: number): string[] {
  const start = queueOf(name, state);
  const end = start + paddedTime(Math.floor(now) + 1);
  // The recorded range covers the whole queue (`:` sorts after the digits). A live query must notice the rows that
  // later commands add, and their times lie beyond `end`.
  return keys.scan(start, (key) => key < end, limit, `${start}:`).map(([key]) => key);
}

/** Returns `null` if no action is due, and otherwise a hash of the first due key of each queue. */
export function actionsDue(keys: Keys, request: Request, now: number): number | null {
  checkFields(request, ["name"]);
  const first = CLAIMABLE_STATES.flatMap((state) => dueKeys(keys, request.name, state, now, 1));
  return first.length === 0 ? null : fnv1a(first.join());
}

export function takeActions(keys: Keys, request: Request, now: number, { actions, build }: Program): ClaimAnswer {
  checkFields(request, ["name"], ["limit", "version", "suspects"]);
  const { name, limit = 1, version = build?.version ?? 1, suspects = true } = request;
  const maxCount = Math.min(limit, MAX_ACTION_BATCH);
  const due = CLAIMABLE_STATES.flatMap((state) =>
    dueKeys(keys, name, state, now, state === "suspect" ? +suspects : maxCount)
  );
  // Due actions are handed out even if the file does not declare their name, as during a deploy or after a rollback.
  if (actions === undefined || (due.length === 0 && !actions.names.includes(name))) {
    throw new RefusalError({ code: "unknown_name", text: `${name} is no action of this machine: add it to actions` });
  }
  const argumentOf = actions.open(keys, name, version);
  const claims: Claim[] = [];
  const failed: Failure[] = [];
  let bytes = 0;
  for (const key of due.slice(0, maxCount)) {
    const action = readAction(keys, key.slice(key.lastIndexOf("/") + 1));
    // A queue row without a matching record comes only from an edited backup. Left in place, it would block the queue.
    if (action === null || action.held || queueKeyOf(action) !== key) {
      keys.set(key, null);
      continue;
    }
    const claim = begin(keys, action, now, version, argumentOf);
    if ("claim" in claim) claims.push(claim);
    else {
      abandon(keys, action, now);
      failed.push(claim);
    }
    bytes += utf8Bytes(JSON.stringify(claim));
    if (bytes >= BATCH_BYTES) break;
  }
  const extension = keys.rules?.hasActionLifecycle && claims.length > 0 && { max_lease_ms: MAX_CLAIM_MS };
  return { actions: claims, lease_ms: CLAIM_MS, ...extension, ...(failed.length > 0 && { failed }) };
}

/** Begins an attempt, or returns why none can begin. */
function begin(
  keys: Keys,
  action: Action,
  now: number,
  version: number,
  argumentOf: (call: unknown) => unknown,
): Claim | Failure {
  const { id, attempts } = action;
  const left = action.left - 1;
  if (left < 0) return { id, error: "the claim of its last attempt has lapsed" };
  let argument: unknown;
  try {
    argument = argumentOf(action.call);
  } catch (error) {
    return { id, error: `it cannot be converted: ${refusalOf(error).text}` };
  }
  const token = beginAttempt(keys, action, now);
  const claim = { claim: `${id}.${token}.${version}`, id, argument, attempt: attempts - left, attempts };
  return action.state === "suspect" ? { ...claim, suspect: true } : claim;
}

/** A claim that has lapsed can be renewed until another worker takes the action. */
export function renewClaims(keys: Keys, request: Renewal, now: number): object {
  checkFields(request, ["name", "claims"], keys.rules?.hasActionLifecycle ? ["lease_ms"] : []);
  const lost: string[] = [];
  for (const claim of request.claims) {
    checkFields({ claim }, ["claim"]);
    const [action] = findClaimed(keys, request.name, claim) ?? [];
    if (action !== undefined && isRunning(action)) renewClaim(keys, action, now + (request.lease_ms ?? CLAIM_MS));
    else lost.push(claim);
  }
  return { lost };
}
