// The built-in calls with which a worker waits for actions, claims them, and renews its claims.
import { type Claim, CLAIM_MS, type ClaimAnswer, MAX_ACTION_BATCH, MAX_CLAIM_MS } from "./worker_protocol.ts";
import { fnv1a } from "../../common/hash.ts";
import { MAX_KEYED_RESULT_BYTES, utf8Bytes } from "../../store/limits.ts";
import { refusalOf } from "../run/machine_errors.ts";
import { RefusalError } from "../../store/refusals.ts";
import type { Keys, Program } from "../program.ts";
import { paddedTime } from "../timers/timer_rows.ts";
import { byReference, isStoredFor, storedArgument } from "./claim_answers.ts";
import { checkFields } from "./arguments.ts";
import { abandon, Attempts, renewClaim } from "./lifecycle.ts";
import { findShared, prune, SharedClaims, underClaim } from "./shared_claims.ts";
import { type Action, type ActionState, CLAIMABLE_STATES, isRunning, queueKeyOf, queueOf, readAction } from "./rows.ts";

/** A batch of claims ends once it has this size, so that the action that crosses it still fits in the result. */
const BATCH_BYTES = MAX_KEYED_RESULT_BYTES / 2;

type Failure = Readonly<{ id: string; error: string }>;
type Request = Readonly<{ name: string; limit?: number; version?: number; suspects?: boolean }>;
type Renewal = Readonly<{ name: string; claims: readonly string[]; lease_ms?: number }>;

/** C18 in safety.md. Returns the action and the worker's version; `null` unless `claim` is current. */
export function findClaimed(keys: Keys, name: string, claim: string): readonly [Action, version: number] | null {
  const [, id, token, version] = /^([\w-]{36})\.(\w+)\.([1-9]\d{0,14})$/.exec(claim) ?? [];
  const stored = id === undefined ? null : readAction(keys, id);
  const action = stored && underClaim(stored, findShared(keys, stored, token!));
  return action?.call[0] === name && action.token === token && !action.held ? [action, Number(version)] : null;
}

const idIn = (queueKey: string): string => queueKey.slice(queueKey.lastIndexOf("/") + 1);

/** Returns the first due rows of a queue, without those of the actions that a shared claim lists. */
export function dueKeys(shared: SharedClaims, name: string, state: ActionState, now: number, limit: number): string[] {
  const start = queueOf(name, state);
  const end = start + paddedTime(Math.floor(now) + 1);
  const listed = state === "pending" ? shared.of(name).reduce((sum, { ids }) => sum + ids.length, 0) : 0;
  // The recorded range covers the whole queue (`:` sorts after the digits). A live query must notice the rows that
  // later commands add, and their times lie beyond `end`.
  const due = shared.keys.scan(start, (key) => key < end, listed + limit, `${start}:`).map(([key]) => key);
  return listed === 0 ? due : due.filter((key) => shared.find(name, idIn(key)) === undefined).slice(0, limit);
}

/** Returns `null` if no action is due, and otherwise a hash of the first due key of each queue. */
export function actionsDue(keys: Keys, request: Request, now: number): number | null {
  checkFields(request, ["name"]);
  const shared = new SharedClaims(keys);
  const first = CLAIMABLE_STATES.flatMap((state) => dueKeys(shared, request.name, state, now, 1));
  for (const { at, ids } of shared.of(request.name)) if (at <= now) first.push(String(ids[0]));
  return first.length === 0 ? null : fnv1a(first.join());
}

export function takeActions(keys: Keys, request: Request, now: number, { actions, build }: Program): ClaimAnswer {
  checkFields(request, ["name"], ["limit", "version", "suspects"]);
  const { name, limit = 1, version = build.version, suspects = true } = request;
  const maxCount = Math.min(limit, MAX_ACTION_BATCH);
  const shared = new SharedClaims(keys);
  const lapsed = shared.of(name).filter(({ at }) => at <= now);
  const due: (string | Action)[] = [];
  for (const state of CLAIMABLE_STATES) {
    due.push(...dueKeys(shared, name, state, now, state === "suspect" ? +suspects : maxCount));
    if (state !== "running") continue;
    for (const claim of lapsed) if (due.length < maxCount) due.push(...prune(keys, claim));
  }
  // Due actions are handed out even if the file does not declare their name, as during a deploy or after a rollback.
  if (due.length + lapsed.length === 0 && !actions.names.includes(name)) {
    throw new RefusalError({ code: "unknown_name", text: `${name} is no action of this machine: add it to actions` });
  }
  const argumentOf = actions.open(keys, name, version);
  const claims: Claim[] = [];
  const failed: Failure[] = [];
  const batch = new Attempts(keys, name, now, shared.of(name).length);
  let bytes = 0;
  let isAsStored = true;
  for (const found of due.slice(0, maxCount)) {
    const action = typeof found === "string" ? readQueued(keys, found) : found;
    if (action === null) continue;
    const claim = begin(batch, action, version, argumentOf);
    if ("claim" in claim) {
      claims.push(claim);
      isAsStored &&= isStoredFor(action, version) && claim.argument === storedArgument(action);
    } else {
      abandon(keys, action, now);
      failed.push(claim);
    }
    bytes += utf8Bytes(JSON.stringify(claim));
    if (bytes >= BATCH_BYTES) break;
  }
  const token = batch.close(claims.length);
  const extension = claims.length > 0 && { max_lease_ms: MAX_CLAIM_MS };
  const answer = { actions: claims, lease_ms: CLAIM_MS, ...extension, ...(failed.length > 0 && { failed }) };
  return token !== undefined && isAsStored ? byReference(answer, name, token, version) : answer;
}

function readQueued(keys: Keys, key: string): Action | null {
  const action = readAction(keys, idIn(key));
  if (action !== null && !action.held && queueKeyOf(action) === key) return action;
  // A queue row without a matching record comes only from an edited backup. Left in place, it would block the queue.
  keys.set(key, null);
  return null;
}

/** Begins an attempt, or returns why none can begin. */
function begin(
  batch: Attempts,
  action: Action,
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
  const claim = { claim: `${id}.${batch.begin(action)}.${version}`, id, argument, attempt: attempts - left, attempts };
  return action.state === "suspect" ? { ...claim, suspect: true } : claim;
}

/** A claim that has lapsed can be renewed until another worker takes the action. */
export function renewClaims(keys: Keys, request: Renewal, now: number): object {
  checkFields(request, ["name", "claims"], ["lease_ms"]);
  const lost: string[] = [];
  for (const claim of request.claims) {
    checkFields({ claim }, ["claim"]);
    const [action] = findClaimed(keys, request.name, claim) ?? [];
    if (action !== undefined && isRunning(action)) renewClaim(keys, action, now + (request.lease_ms ?? CLAIM_MS));
    else lost.push(claim);
  }
  return { lost };
}
