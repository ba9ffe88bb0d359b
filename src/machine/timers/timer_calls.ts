// The built-in calls with which an operator lists, cancels and retries timers and actions, one page at a time.
import { invalidArgument } from "../../store/refusals.ts";
import { tryParse } from "../../common/json.ts";
import type { Item, Keys, Program } from "../program.ts";
import { candidates } from "./candidates.ts";
import { endTimer, recurrenceOf } from "./recurrences.ts";
import {
  ALL_TIMERS,
  DROPPED_KEY,
  isHeldTimer,
  KEPT_PREFIX,
  MIGRATION,
  pageOf,
  removeHold,
  timeOf,
  withoutVersion,
  withVersion,
} from "./timer_rows.ts";
import { FAILED_PREFIX, LAYOUT_KEY, TIMER_PREFIX } from "../machine_keys.ts";
import { parseLayout } from "../deploys/layout.ts";
import { stateVersion } from "./timer_versions.ts";
import { type Action, ACTION_PREFIX, isRunning, parseAction, readAction } from "../actions/rows.ts";
import { cancelAction, endRecording, releaseHold, rename, resultTimerOf, retryAction } from "../actions/lifecycle.ts";
import { isRetrying } from "../actions/retrying.ts";
import type { Contents } from "../../store/rows/contents.ts";
import type { Workspace } from "../run/workspace.ts";
import { SharedClaims } from "../actions/shared_claims.ts";

/** `failing` selects the failed ones, and the actions that are being retried. */
const STATES: readonly string[] = ["pending", "waiting", "running", "held", "failed", "failing", "all"];
const NO_REASON =
  "its worker has died, its argument does not fit or convert, or the store was full: see the workers' logs";
/** How many of the actions that a page could not rename are listed. */
const MAX_SKIPPED = 10;
const SELECTORS: readonly string[] = ["id", "name", "state", "after"];

type Options = Readonly<Partial<Record<"id" | "name" | "state" | "kind" | "after" | "as" | "version", string>>>;

interface Timer {
  readonly id: string;
  readonly state: string;
  readonly at: number;
  readonly call: readonly unknown[];
  readonly action?: true;
  readonly held?: true;
}

/** `after` is set if rows are left. To get the next page, repeat the call with that value as its `after` option. */
type Paged<Result> = Result & { readonly after: string | undefined };

export function listTimers(keys: Workspace, argument: unknown, now: number): Paged<{ timers: Timer[] }> {
  const { limit = Infinity, ...rest } = Object(argument);
  const options = optionsOf(keys, limit === Infinity ? argument : rest, [...SELECTORS, "kind"]);
  if (limit !== Infinity && !(Number.isSafeInteger(limit) && limit >= 1)) {
    throw invalidArgument('"limit" must be a whole number from 1');
  }
  if (!["timer", "action"].includes(options.kind ?? "timer")) throw invalidArgument('"kind" must be timer or action');
  const page = select(keys, options, now, limit, keys.contents);
  // The version of a timer is listed only once a switch has changed a call.
  if (parseLayout(keys.peek(LAYOUT_KEY)).deploy?.changedCalls !== undefined) return page;
  return {
    ...page,
    timers: page.timers.map((timer) => timer.action ? timer : { ...timer, call: withoutVersion(timer.call) }),
  };
}

export function cancelTimers(keys: Keys, argument: unknown, now: number): Paged<{ cancelled: number }> {
  const options = optionsOf(keys, argument, SELECTORS);
  const { id, name, state } = options;
  // With a name alone, an attempt to clear a command's failures would cancel its pending timers too.
  if ((id ?? state) === undefined) {
    throw invalidArgument(`give the "id" of a timer, or a "state": ${STATES.join(", ")}`);
  }
  const { timers, after } = select(keys, withoutHeldTimers(options), now);
  // The timer of a recurrence is replaced by a later one, which a later page would cancel again.
  const cancelled = timers.filter((timer) => id !== undefined || !isNextRun(keys, timer));
  for (const timer of cancelled) {
    if (timer.action) cancelAction(keys, timer.id);
    else if (timer.state === "failed") deleteFailure(keys, timer);
    else endTimer(keys, TIMER_PREFIX + timer.id, now);
    endRecording(keys, timer.id);
    removeHold(keys, timer.id);
  }
  if ((id ?? name) === undefined && (state === "failed" || state === "all")) keys.set(DROPPED_KEY, null);
  return { cancelled: cancelled.length, after };
}

/** Returns the command that a retry with `as` will run, because the caller needs the right to run that command. */
export function retriedAs({ as }: Readonly<{ as?: unknown }>): unknown[] {
  return as === undefined ? [] : [as];
}

/**
 * A retried timer keeps its ID, which includes its time. So the machine can still cancel it, and it never runs early.
 */
export function retryTimers(keys: Keys, argument: unknown, now: number, program: Program): Paged<{ retried: number }> {
  const options = optionsOf(keys, argument, [...SELECTORS, "as", "version"]);
  const { id, name, state, as, version } = options;
  if ((id ?? name ?? state) === undefined) {
    throw invalidArgument('give the "id", "name" or "state" of the timers to retry');
  }
  if (as !== undefined && (id ?? name) === undefined) {
    throw invalidArgument('"as" needs the "id" or "name" of the timers');
  }
  const releases = state === "held" && (as ?? version) === undefined;
  const { timers, after } = select(keys, releases ? options : withoutHeldTimers(options), now);
  if (releases && (id ?? name) === undefined) removeHold(keys, MIGRATION);
  if (version !== undefined) {
    if (as !== undefined) throw invalidArgument('"as" gives timers the current version: leave out "version"');
    return { retried: stateVersion(keys, timers, version), after };
  }
  const isAction = program.actions.names.includes(as!);
  if (as !== undefined && !program.hasCommand(as) && !(isAction && timers.every(({ action }) => action))) {
    throw invalidArgument(
      isAction
        ? `${as} is an action, and a timer can be retried only as a command: name a command, or select only actions`
        : `${as} is no ${timers.some(({ action }) => action) ? "action" : "command"} of this machine`,
    );
  }
  let retried = 0;
  const shared = new SharedClaims(keys);
  const skipped: { id: string; reason: string }[] = [];
  for (const timer of timers) {
    const action = timer.action ? shared.resolve(readAction(keys, timer.id)) : null;
    if (action !== null) {
      if (as === undefined) retried += Number(resume(keys, action, now, options));
      else if (isAction) {
        const reason = rename(keys, action, now, as, program);
        if (reason === null) retried++;
        else if (skipped.length < MAX_SKIPPED) skipped.push({ id: action.id, reason });
      }
    } else if (releases) retried += Number(removeHold(keys, timer.id));
    else if (!timer.action && (timer.state === "failed" || (as !== undefined && !isNextRun(keys, timer)))) {
      deleteFailure(keys, timer);
      const sameCall = JSON.stringify([timer.call[0], ...timer.call.slice(1)]);
      keys.set(TIMER_PREFIX + timer.id, as === undefined ? sameCall : redirected(timer, as, program));
      retried++;
    }
  }
  return { retried, ...(skipped.length > 0 && { skipped }), after };
}

/**
 * Retries or releases an action, and returns whether it has changed. A held action is released only if it was selected
 * by ID or by the state `held`, because an operator who retries all failures of a name does not mean held ones.
 */
function resume(keys: Keys, action: Action, now: number, { id, state }: Options): boolean {
  if (!action.held) return retryAction(keys, action, now);
  if (id === undefined && state !== "held") return false;
  releaseHold(keys, action, now);
  return true;
}

/** A held timer repeats no side effect by itself, so the state `held` selects it only to list or release it. */
function withoutHeldTimers(options: Options): Options {
  return options.state === "held" ? { ...options, kind: "action" } : options;
}

function deleteFailure(keys: Keys, { id }: Timer): void {
  // A failed result of an action is normally under `KEPT_PREFIX`. Stored data and backups may also have one under
  // `FAILED_PREFIX`, like any other timer.
  keys.set(keys.peek(KEPT_PREFIX + id) === null ? FAILED_PREFIX + id : KEPT_PREFIX + id, null);
}

/** Returns a timer's call under another name. That name refers to the current build, so the call gets its version. */
function redirected({ call: [, ...rest] }: Timer, name: string, { model }: Program): string {
  const hasArgument = rest.length > 0 && !Object(rest[1]).omitted;
  return withVersion(JSON.stringify(hasArgument ? [name, rest[0]] : [name]), hasArgument, model.version);
}

function isNextRun(keys: Keys, { id, state }: Timer): boolean {
  return state !== "failed" && recurrenceOf(keys, id) !== null;
}

/** Refuses unknown options, because a misspelled one would select more timers than were meant. */
function optionsOf(keys: Keys, argument: unknown, names: readonly string[]): Options {
  const options: Options = argument ?? {};
  const isValid = typeof options === "object" &&
    Object.entries(options).every(([name, value]) => names.includes(name) && typeof value === "string");
  if (!isValid) {
    throw invalidArgument(`the argument must be an object with text for some of these: ${names.join(", ")}`);
  }
  if (!STATES.includes(options.state ?? "all")) {
    throw invalidArgument(`"state" must be one of these: ${STATES.join(", ")}`);
  }
  // Once an action has finished, its ID selects the timer that records its result, until that timer has run.
  const id = options.id && resultTimerOf(keys, options.id);
  return id ? { ...options, id } : options;
}

/** Only a query has a `limit` and `contents`. */
function select(
  keys: Keys,
  options: Options,
  now: number,
  limit?: number,
  contents?: Contents,
): Paged<{ timers: Timer[] }> {
  const { name, state = "all" } = options;
  const shared = new SharedClaims(keys);
  const timers: Timer[] = [];
  let after: string | undefined;
  for (const row of pageOf(candidates(keys, options, now, contents))) {
    const timer = timerOf(row, now, shared);
    const held = !timer.action && isHeldTimer(keys, timer.id);
    const hasState = state === "all" || timer.state === state || (state === "held" && held) ||
      (state === "failing" && (timer.state === "failed" || (timer.action && isRetrying(parseAction("", row[1])))));
    if (hasState && (name === undefined || timer.call[0] === name)) timers.push({ ...timer, ...(held && { held }) });
    after = row[2];
    if (timers.length === limit) break;
  }
  const isLast = after === undefined || candidates(keys, { ...options, after }, now, contents).next().done;
  return { timers, after: isLast ? undefined : after };
}

/** Accepts any value, because a restore can write one, and the row must still be removable. */
export function timerOf([key, value]: Item, now: number, shared?: SharedClaims): Timer {
  const id = key.slice(key.indexOf("/", ALL_TIMERS.length) + 1);
  if (key.startsWith(ACTION_PREFIX)) return listedAction(id, value, now, shared);
  const hasFailed = !key.startsWith(TIMER_PREFIX);
  const at = timeOf(id);
  const { call, failed_at, error } = hasFailed ? Object(tryParse(value)) : { call: tryParse(value) };
  const state = hasFailed ? "failed" : at <= now ? "waiting" : "pending";
  return { id, state, at, call: Array.isArray(call) ? call : [], ...(hasFailed && { failed_at, error }) };
}

function listedAction(id: string, value: string, now: number, shared?: SharedClaims): Timer {
  const stored = parseAction(id, value);
  const action = shared?.resolve(stored) ?? stored;
  if (action === null) return { id, state: "failed", at: 0, call: [], action: true };
  const { call, at, attempts, left, error } = action;
  const hasFailed = action.state === "failed";
  const queued = at <= now ? "waiting" : isRunning(action) ? "running" : "pending";
  const state = action.held ? "held" : hasFailed ? "failed" : queued;
  const progress = {
    attempt: attempts - left,
    attempts,
    error,
    ...(hasFailed && { failed_at: at, error: error ?? NO_REASON }),
  };
  return { id, state, at, call, action: true, ...progress };
}
