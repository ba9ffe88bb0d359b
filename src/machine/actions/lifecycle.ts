// The state machine of one action. Every transition is a function of this file, and `rows.ts` stores the states,
// except that of a shared claim (`shared_claims.ts`).
//
// | From                   | Event                                        | To               | Function        |
// | ---------------------- | -------------------------------------------- | ---------------- | --------------- |
// | pending, lapsed        | A worker claims it                           | running, suspect | `Attempts`      |
// | pending, lapsed        | No attempt is left, or it can't be converted | failed           | `abandon`       |
// | running, suspect       | Its worker renews the claim                  | the same         | `renewClaim`    |
// | claimed                | Its worker gives it back                     | pending          | `release`       |
// | claimed                | The handler throws                           | pending, failed  | `failAttempt`   |
// | claimed                | The handler succeeds                         | recording, ended | `complete`      |
// | recording              | The result's command takes effect            | ended            | `endRecording`  |
// | pending, failed        | An operator retries it                       | pending          | `retryAction`   |
// | held                   | An operator releases it                      | pending, failed  | `releaseHold`   |
// | any without a claim    | An operator gives it another name            | pending, held    | `renameAction`  |
// | any                    | A command or an operator cancels it          | ended            | `cancelAction`  |
//
// A command creates a pending action, and a restore or a timer that it has held creates a held one. "Lapsed" is running
// or suspect after the claim's time. "Claimed" is any state in which the worker's token is still current, which
// includes lapsed and abandoned. A recording action has only a timer with its result, which can wait for a migration or
// for space, or fail and be retried, without repeating the side effect.
//
// Two properties follow (C18 in safety.md). Every action ends or waits for an operator, because each claim uses up an
// attempt that only `release` gives back. A cancelled action has no effect afterwards, because no row of it remains.
import { CLAIM_MS } from "./worker_protocol.ts";
import { fnv1a } from "../../common/hash.ts";
import type { Keys, Program } from "../program.ts";
import { actionOfResult, deleteTimer, resultKey, withVersion } from "../timers/timer_rows.ts";
import { TIMER_PREFIX } from "../machine_keys.ts";
import { type Action, ACTION_PREFIX, deleteAction, isRunning, RESULT_PREFIX, updateAction } from "./rows.ts";
import { isUntried, MAX_SHARED, sharedKey, writeShared } from "./shared_claims.ts";
import type { RetryPolicy } from "./declaration.ts";
import { fromJson } from "../../common/json.ts";
import { refusalOf } from "../run/machine_errors.ts";

/** The longest pause before a retry, unless `retryMs` is longer. */
export const MAX_BACKOFF_MS = 3_600_000;

/** The hash includes the time, so that a cluster restored from a backup does not repeat the original's claim tokens. */
export function nextToken({ id, token }: Pick<Action, "id" | "token">, now: number): string {
  return (fnv1a(`${token} ${now} ${id}`) >>> 0).toString(16).padStart(8, "0");
}

/** Begins the attempts of one claim. Call `close` after the last. */
export class Attempts {
  #mayShare: boolean;
  #sharedToken: string | undefined;
  readonly #sharedIds: string[] = [];

  /** `sharedRows` is the number of shared claims that the name has. */
  constructor(
    private readonly keys: Keys,
    private readonly name: string,
    private readonly now: number,
    sharedRows: number,
  ) {
    this.#mayShare = keys.hasSpace && sharedRows < MAX_SHARED;
  }

  /** Returns the token of the action's new claim. */
  begin(action: Action): string {
    const { keys, name, now } = this;
    // If a claim lapses in the state `suspect`, the next attempt runs apart from other suspects. Most workers die for
    // reasons other than the action, so that happens only after two lapses in a row, or before the last attempt.
    const state = isRunning(action) || action.left === 2 ? "suspect" : "running";
    if (this.#mayShare && state === "running" && isUntried(action)) {
      this.#sharedToken ??= nextToken(action, now);
      this.#mayShare = this.#sharedIds.length > 0 || keys.peek(sharedKey(name, this.#sharedToken)) === null;
      if (this.#mayShare) return (this.#sharedIds.push(action.id), this.#sharedToken);
    }
    const token = nextToken(action, now);
    updateAction(keys, action, { state, at: now + CLAIM_MS, left: action.left - 1, token });
    return token;
  }

  /** Returns the shared token if all `count` attempts have it. */
  close(count: number): string | undefined {
    if (this.#sharedIds.length === 0) return undefined;
    writeShared(this.keys, sharedKey(this.name, this.#sharedToken!), this.now + CLAIM_MS, this.#sharedIds);
    return this.#sharedIds.length === count ? this.#sharedToken : undefined;
  }
}

/**
 * Marks an action as failed without a report from its worker. The token stays, so that a worker that is only late can
 * still finish. No error is stored, because a full store could refuse the larger record.
 */
export function abandon(keys: Keys, action: Action, now: number): void {
  updateAction(keys, action, { state: "failed", at: now, error: undefined });
}

/** A renewal that was delayed must not shorten the term on which its worker already relies. */
export function renewClaim(keys: Keys, action: Action, until: number): void {
  updateAction(keys, action, { at: Math.max(until, action.at) });
}

export function release(keys: Keys, action: Action, now: number): void {
  const left = Math.min(action.left + 1, action.attempts);
  updateAction(keys, action, { state: "pending", at: now, left, token: nextToken(action, now) });
}

export function failAttempt(keys: Keys, action: Action, now: number, error: string | undefined, retry: boolean): void {
  const { attempts, left, retryMs } = action;
  const token = nextToken(action, now);
  if (!retry || left <= 0) return updateAction(keys, action, { state: "failed", at: now, token, error });
  const backoffMs = Math.min(retryMs * 2 ** (attempts - left - 1), Math.max(MAX_BACKOFF_MS, retryMs));
  // Actions that have failed together must not be retried together. The token serves as a deterministic random number.
  const jitter = 0.5 + parseInt(token, 16) / 2 ** 33;
  updateAction(keys, action, { state: "pending", at: now + Math.ceil(backoffMs * jitter), token, error });
}

/**
 * Ends an action that has succeeded. `result` is the value of the timer that will run the worker's command. One
 * transaction replaces the action by that timer, so the command runs only once.
 */
export function complete(keys: Keys, action: Action, now: number, result: string | undefined): void {
  const { id } = action;
  deleteAction(keys, id, action);
  if (result === undefined) return;
  const key = resultKey(now, id);
  keys.set(key, result);
  keys.set(RESULT_PREFIX + id, key.slice(TIMER_PREFIX.length));
}

/** Returns the ID of the timer with the result of this action; `null` unless the action is recording. */
export function resultTimerOf(keys: Keys, id: string): string | null {
  return keys.peek(RESULT_PREFIX + id);
}

/** Call this whenever a timer runs or is cancelled. It does nothing unless the timer has an action's result. */
export function endRecording(keys: Keys, timerId: string): void {
  const id = actionOfResult(timerId);
  if (id !== null && resultTimerOf(keys, id) === timerId) keys.set(RESULT_PREFIX + id, null);
}

/**
 * Gives a failed action all its attempts again, or ends the pause after a failed attempt. Returns whether it did
 * either.
 */
export function retryAction(keys: Keys, action: Action, now: number): boolean {
  const { state, at, left, attempts } = action;
  if (state !== "failed" && !(state === "pending" && left < attempts && at > now)) return false;
  updateAction(keys, action, { state: "pending", at: now, left: state === "failed" ? attempts : left });
  return true;
}

/**
 * Lets workers claim a held action. An attempt that was running at the time of the backup does not count, and its claim
 * ends.
 */
export function releaseHold(keys: Keys, action: Action, now: number): void {
  const unheld = { ...action, held: undefined };
  if (isRunning(action)) release(keys, unheld, now);
  else updateAction(keys, unheld, {});
}

/**
 * The action keeps its ID. If an attempt has begun, the action becomes due now with all its attempts. Otherwise it
 * keeps its due time.
 */
function renameAction(keys: Keys, action: Action, now: number, call: Action["call"]): void {
  const hasBegun = action.state !== "pending" || action.left < action.attempts;
  const restart = { state: "pending", at: now, left: action.attempts, token: nextToken(action, now) } as const;
  updateAction(keys, action, { call, ...(hasBegun && restart) });
}

/** Returns whether the action existed. */
export function cancelAction(keys: Keys, id: string): boolean {
  if (keys.peek(ACTION_PREFIX + id) !== null) {
    deleteAction(keys, id);
    return true;
  }
  const timerId = resultTimerOf(keys, id);
  if (timerId === null) return false;
  keys.set(RESULT_PREFIX + id, null);
  return deleteTimer(keys, timerId);
}

export function newAction(id: string, at: number, call: string, { attempts, retryMs }: RetryPolicy): Action {
  const token = nextToken({ id, token: "" }, at);
  return { id, call: fromJson(call), state: "pending", at, left: attempts, attempts, retryMs, token };
}

// Moves an action to another name, for `.timers.retry` with `as`.

/** Returns why the action has kept its name; `null` if it has the new one. */
export function rename(keys: Keys, action: Action, now: number, name: string, program: Program): string | null {
  // A rename would make the worker lose its claim, and another one would repeat the side effect.
  if (isRunning(action) && !action.held && action.at > now) return "it is running: try again when it has ended";
  const { actions, model } = program;
  const [oldName, argument, stated] = action.call;
  // A build that lacks the old name has the conversions under the new one, including any `eachTimer` that has passed
  // this action by.
  const source = actions.names.includes(oldName) ? action.call : [name, argument, { ...Object(stated), renamed: true }];
  const argumentOf = actions.open(keys, source[0], model.version);
  let call: Action["call"];
  try {
    const converted = argumentOf(source);
    const hasArgument = converted !== undefined;
    call = fromJson(withVersion(JSON.stringify(hasArgument ? [name, converted] : [name]), hasArgument, model.version));
  } catch (error) {
    return `it cannot be converted: ${refusalOf(error).text}`;
  }
  renameAction(keys, action, now, call);
  return null;
}
