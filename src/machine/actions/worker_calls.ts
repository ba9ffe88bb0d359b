// The built-in calls with which a worker waits for actions, claims them, and renews its claims.
import { endOfPrefix } from "../../common/key_order.ts";
import { endOfDue } from "../timers/timer_rows.ts";
import {
  type Action,
  ACTION_PREFIX,
  type ActionState,
  CLAIMABLE_STATES,
  idIn,
  isActionName,
  isRunning,
  parseAction,
  QUEUE_PREFIX,
  queueKeyOf,
  queueOf,
  readAction,
} from "./rows.ts";
import {
  type AttemptEnd,
  type Claim,
  CLAIM_MS,
  type ClaimAnswer,
  isResultCall,
  MAX_ACTION_BATCH,
  MAX_ACTION_ERROR,
  MAX_CLAIM_MS,
} from "./worker_protocol.ts";
import { fnv1a } from "../../common/hash.ts";
import { MAX_MACHINE_RESULT_BYTES, MAX_TIMER_BYTES, utf8Bytes } from "../../store/limits.ts";
import { refusalOf } from "../run/machine_errors.ts";
import { invalidArgument, RefusalError } from "../../store/refusals.ts";
import type { Keys, Program } from "../program.ts";
import { abandon, Attempts, complete, failAttempt, release, renewClaim } from "./lifecycle.ts";
import {
  findShared,
  isUntried,
  parseShared,
  prune,
  SharedClaims,
  sharedKey,
  sweep,
  underClaim,
} from "./shared_claims.ts";
import type { Rows } from "../run/workspace.ts";
import { fromJson } from "../../common/json.ts";

/** A batch of claims ends once it has this size, so that the action that crosses it still fits in the result. */
const BATCH_BYTES = MAX_MACHINE_RESULT_BYTES / 2;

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

/** Returns the first due rows of a queue, without those of the actions that a shared claim lists. */
export function dueKeys(shared: SharedClaims, name: string, state: ActionState, now: number, limit: number): string[] {
  const start = queueOf(name, state);
  const end = endOfDue(start, now);
  const listed = state === "pending" ? shared.of(name).reduce((sum, { ids }) => sum + ids.length, 0) : 0;
  // The scan covers the whole queue, because a live query must notice the rows that later commands add.
  const due = shared.keys.scan(start, endOfPrefix(start), listed + limit).map(([key]) => key).filter((key) =>
    key < end
  );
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

export function takeActions(keys: Keys, request: Request, now: number, { actions, model }: Program): ClaimAnswer {
  checkFields(request, ["name"], ["limit", "version", "suspects"]);
  const { name, limit = 1, version = model.version, suspects = true } = request;
  const maxCount = Math.min(limit, MAX_ACTION_BATCH);
  const shared = new SharedClaims(keys);
  const lapsed = shared.of(name).filter(({ at }) => at <= now);
  const due: (string | Action)[] = [];
  for (const state of CLAIMABLE_STATES) {
    due.push(...dueKeys(shared, name, state, now, state === "suspect" ? +suspects : maxCount));
    if (state !== "running") continue;
    for (const claim of lapsed) if (due.length < maxCount) due.push(...prune(keys, claim));
  }
  // Due actions are handed out even if the build does not declare their name, as during a deploy or after a rollback.
  if (due.length + lapsed.length === 0 && !actions.names.includes(name)) {
    throw new RefusalError({ code: "unknown_name", text: `${name} is no action of this machine: add it to actions` });
  }
  const ignored = new Set<number>();
  const argumentOf = actions.open(keys, name, version, ignored);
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
  const extension = claims.length > 0 &&
    { max_lease_ms: MAX_CLAIM_MS, ...(ignored.size > 0 && { ignored: [...ignored] }) };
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

// The built-in call with which a worker reports how its attempts have ended.

type Report = Readonly<{ name: string; results: readonly (AttemptEnd & { readonly claim: string })[] }>;

export function finishActions(keys: Keys, request: Report, now: number): object {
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

// The answer to a shared claim would repeat rows that every node has, in the entry and again among the results that are
// kept for retries. So the replicated answer only names the claim, and the node that responds adds the actions.

type Reference = ClaimAnswer & { readonly shared: readonly [name: string, token: string, version: number] };

/** Returns whether the stored call is meant for this version, so that a worker needs no conversion. */
function isStoredFor({ call }: Action, version: number): boolean {
  return Object(call[2]).version === version;
}

function storedArgument({ call }: Action): unknown {
  return Object(call[2]).omitted ? undefined : call[1];
}

function byReference(answer: ClaimAnswer, ...shared: Reference["shared"]): Reference {
  return { shared, ...answer, actions: [] };
}

/**
 * Returns the result of `.actions.claim` as its worker gets it. A late response leaves out the actions that have since
 * been cancelled, taken over or migrated.
 */
export function withActions(rows: Rows, result: string): string {
  if (!result.startsWith('{"shared":')) return result;
  const { shared: [name, token, version], ...answer } = fromJson<Reference>(result);
  const key = sharedKey(name, token);
  const actions: Claim[] = [];
  for (const id of parseShared(key, rows.get(key)?.[1] ?? "").ids) {
    const action = parseAction(id, rows.get(ACTION_PREFIX + id)?.[1] ?? null);
    if (action?.call[0] !== name || !isUntried(action) || !isStoredFor(action, version)) continue;
    const { attempts } = action;
    actions.push({ claim: `${id}.${token}.${version}`, id, argument: storedArgument(action), attempt: 1, attempts });
  }
  return JSON.stringify({ ...answer, actions });
}

// Validates the arguments of the workers' built-in calls.

type Check = readonly [expected: string, isValid: (value: unknown) => boolean];

const TEXT: Check = ["text", (value) => typeof value === "string"];
const BOOLEAN: Check = ["true or false", (value) => typeof value === "boolean"];
const COUNT: Check = ["a whole number from 1", (value) => Number.isSafeInteger(value) && Number(value) >= 1];
const BATCH: Check = [
  `a list of at most ${MAX_ACTION_BATCH}`,
  (value) => Array.isArray(value) && value.length <= MAX_ACTION_BATCH,
];

const FIELDS = {
  name: ["the name of an action", isActionName],
  limit: COUNT,
  version: COUNT,
  suspects: BOOLEAN,
  lease_ms: [
    `a whole number from ${CLAIM_MS} to ${MAX_CLAIM_MS}`,
    (value) => Number.isInteger(value) && Number(value) >= CLAIM_MS && Number(value) <= MAX_CLAIM_MS,
  ],
  claims: BATCH,
  results: BATCH,
  claim: ["the text that .actions.claim has returned", (value) => typeof value === "string" && value.length <= 100],
  error: TEXT,
  retry: BOOLEAN,
  release: BOOLEAN,
  command: ['["NAME", ARGUMENT], with a command of the machine', isResultCall],
} satisfies Record<string, Check>;

type Fields = readonly (keyof typeof FIELDS)[];

/** Refuses unknown fields too, because a misspelled `error` would count as a success. */
export function checkFields(given: unknown, required: Fields, optional: Fields = []): void {
  const known = [...required, ...optional];
  const fields = Object(given);
  if (fields !== given || Object.keys(fields).some((key) => !known.includes(key as never))) {
    throw invalidArgument(`give an object with only these fields: ${known.join(", ")}`);
  }
  for (const name of known) {
    const [expected, isValid] = FIELDS[name];
    if (fields[name] === undefined && optional.includes(name)) continue;
    if (!isValid(fields[name])) throw invalidArgument(`"${name}" must be ${expected}`);
  }
}

/**
 * Returns the key that a worker's HTTP token must have the right to. An invalid name needs the right to all actions.
 */
export function rightToAction({ name }: Readonly<{ name?: unknown }>): string {
  return QUEUE_PREFIX + (isActionName(name) ? `${name}/` : "");
}

/** Returns the names of the commands with which a worker records its results. Its token needs their rights too. */
export function resultCommands({ results }: Readonly<{ results?: unknown }>): unknown[] {
  const commands = (Array.isArray(results) ? results : []).map((result) => result?.command);
  return commands.filter(Array.isArray).map(([name]) => name);
}
