// The built-in calls with which an operator lists, cancels and retries timers and actions, one page at a time.
import { invalidArgument } from "../../state/refusals.ts";
import { tryParse } from "../../state/json.ts";
import type { Item, Keys, Program } from "./program.ts";
import { endTimer, recurrenceOf } from "./recurrences.ts";
import {
  ALL_TIMERS,
  DROPPED_KEY,
  FAILED_PREFIX,
  KEPT_PREFIX,
  pageOf,
  timeOf,
  TIMER_PREFIX,
  withVersion,
} from "./timer_rows.ts";
import { LAYOUT_KEY, parseLayout } from "./layout.ts";
import { ACTION_PREFIX, deleteAction, isRunning, parseAction, readAction, updateAction } from "./actions/rows.ts";

const STATES: readonly string[] = ["pending", "waiting", "running", "failed", "all"];
const NO_REASON = "its worker has died, its conversion has failed, or the store was full: see the workers' logs";
const SELECTORS: readonly string[] = ["id", "name", "state", "after"];

type Options = Readonly<Partial<Record<"id" | "name" | "state" | "after" | "as", string>>>;

interface Timer {
  readonly id: string;
  readonly state: string;
  readonly at: number;
  readonly call: readonly unknown[];
  readonly action?: true;
}

/** `after` is set if rows are left. The same call continues if it is given that option. */
type Paged<Result> = Result & { readonly after: string | undefined };

export function listTimers(keys: Keys, argument: unknown, now: number): Paged<{ timers: Timer[] }> {
  return select(keys, optionsOf(keys, argument, SELECTORS), now);
}

export function cancelTimers(keys: Keys, argument: unknown, now: number): Paged<{ cancelled: number }> {
  const options = optionsOf(keys, argument, SELECTORS);
  const { id, name, state } = options;
  // With a name alone, an attempt to clear a command's failures would cancel its pending timers too.
  if ((id ?? state) === undefined) {
    throw invalidArgument(`give the "id" of a timer, or a "state": ${statesIn(keys).join(", ")}`);
  }
  const { timers, after } = select(keys, options, now);
  // The timer of a recurrence is replaced by a later one, which a later page would cancel again.
  const cancelled = timers.filter((timer) => id !== undefined || !isNextRun(keys, timer));
  for (const timer of cancelled) {
    if (timer.action) deleteAction(keys, timer.id);
    else if (timer.state === "failed") deleteFailure(keys, timer);
    else endTimer(keys, TIMER_PREFIX + timer.id, now);
  }
  if ((id ?? name) === undefined && (state === "failed" || state === "all")) keys.set(DROPPED_KEY, null);
  return { cancelled: cancelled.length, after };
}

/** A timer keeps its ID, so the machine can still cancel it, and none runs before its time. */
export function retryTimers(keys: Keys, argument: unknown, now: number, program: Program): Paged<{ retried: number }> {
  const options = optionsOf(keys, argument, [...SELECTORS, "as"]);
  const { id, name, state, as } = options;
  if ((id ?? name ?? state) === undefined) {
    throw invalidArgument('give the "id", "name" or "state" of the timers to retry');
  }
  if (as !== undefined && (id ?? name) === undefined) {
    throw invalidArgument('"as" needs the "id" or "name" of the timers');
  }
  if (as !== undefined && program.hasCommand?.(as) === false) {
    throw invalidArgument(`${as} is no command of this machine`);
  }
  const { timers, after } = select(keys, options, now);
  const actions = timers.filter((timer) => timer.action && as === undefined && retryAction(keys, timer.id, now));
  const retried = timers.filter((timer) =>
    !timer.action && (timer.state === "failed" || (as !== undefined && !isNextRun(keys, timer)))
  );
  for (const timer of retried) {
    deleteFailure(keys, timer);
    keys.set(
      TIMER_PREFIX + timer.id,
      as === undefined ? JSON.stringify([timer.call[0], ...timer.call.slice(1)]) : redirected(keys, timer, as, program),
    );
  }
  return { retried: retried.length + actions.length, after };
}

/** Gives a failed action all its attempts again, or ends the pause after a failed attempt. Returns whether it has. */
function retryAction(keys: Keys, id: string, now: number): boolean {
  const action = readAction(keys, id);
  if (action === null) return false;
  const { state, at, left, attempts } = action;
  if (state !== "failed" && !(state === "pending" && left < attempts && at > now)) return false;
  updateAction(keys, action, { state: "pending", at: now, left: state === "failed" ? attempts : left });
  return true;
}

function deleteFailure(keys: Keys, { id }: Timer): void {
  // Before protocol version 7, a restored result fails as any timer does.
  keys.set(keys.peek(KEPT_PREFIX + id) === null ? FAILED_PREFIX + id : KEPT_PREFIX + id, null);
}

/** The operator means today's command, so the timer gets today's version. */
function redirected(keys: Keys, { call: [, ...rest] }: Timer, name: string, { build }: Program): string {
  const statesVersions = build !== undefined && parseLayout(keys.peek(LAYOUT_KEY)).deploy?.timerVersion !== undefined;
  if (!statesVersions) return JSON.stringify([name, ...rest]);
  const hasArgument = rest.length > 0 && !Object(rest[1]).omitted;
  return withVersion(JSON.stringify(hasArgument ? [name, rest[0]] : [name]), hasArgument, build.version);
}

function isNextRun(keys: Keys, { id, state }: Timer): boolean {
  return state !== "failed" && recurrenceOf(keys, id) !== null;
}

/** With `everyNode`, a node of 0.7 may run the same call, and must give the same refusal. */
function statesIn({ hasActions }: Keys): readonly string[] {
  return STATES.filter((state) => hasActions || state !== "running");
}

/** Refuses unknown options, because a misspelled one would select more timers than were meant. */
function optionsOf(keys: Keys, argument: unknown, names: readonly string[]): Options {
  const options: Options = argument ?? {};
  const isValid = typeof options === "object" &&
    Object.entries(options).every(([name, value]) => names.includes(name) && typeof value === "string");
  if (!isValid) {
    throw invalidArgument(`the argument must be an object with text for some of these: ${names.join(", ")}`);
  }
  if (!statesIn(keys).includes(options.state ?? "all")) {
    throw invalidArgument(`"state" must be one of these: ${statesIn(keys).join(", ")}`);
  }
  return options;
}

function select(keys: Keys, options: Options, now: number): Paged<{ timers: Timer[] }> {
  const { name, state = "all" } = options;
  const page = [...pageOf(candidates(keys, options))];
  const timers = page.map((row) => timerOf(row, now))
    .filter((timer) => (state === "all" || timer.state === state) && (name === undefined || timer.call[0] === name));
  const after = page.at(-1)?.[0];
  const isLast = after === undefined || candidates(keys, { ...options, after }).next().done;
  return { timers, after: isLast ? undefined : after };
}

/** Failed timers come last, so that the pages miss none that fails meanwhile, and retry none twice. */
function* candidates(keys: Keys, { id, state = "all", after = "" }: Options): Generator<Item, void> {
  for (
    const prefix of keys.hasActions
      ? [TIMER_PREFIX, ACTION_PREFIX, FAILED_PREFIX, KEPT_PREFIX]
      : [TIMER_PREFIX, FAILED_PREFIX]
  ) {
    if (state !== "all" && prefix !== ACTION_PREFIX && (state === "failed") === (prefix === TIMER_PREFIX)) continue;
    const first = prefix + (id ?? "");
    const within = (key: string): boolean => id === undefined ? key.startsWith(prefix) : key === first;
    let [row] = keys.scan(after < first ? first : `${after}\0`, within, 1);
    for (; row !== undefined; [row] = keys.scan(`${row[0]}\0`, within, 1)) yield row;
  }
}

/** Accepts any value, because a restore can write one, and the row must still be removable. */
export function timerOf([key, value]: Item, now: number): Timer {
  const id = key.slice(key.indexOf("/", ALL_TIMERS.length) + 1);
  if (key.startsWith(ACTION_PREFIX)) return listedAction(id, value, now);
  const hasFailed = !key.startsWith(TIMER_PREFIX);
  const at = timeOf(id);
  const { call, failed_at, error } = hasFailed ? Object(tryParse(value)) : { call: tryParse(value) };
  const state = hasFailed ? "failed" : at <= now ? "waiting" : "pending";
  return { id, state, at, call: Array.isArray(call) ? call : [], ...(hasFailed && { failed_at, error }) };
}

function listedAction(id: string, value: string, now: number): Timer {
  const action = parseAction(id, value);
  if (action === null) return { id, state: "failed", at: 0, call: [], action: true };
  const { call, at, attempts, left, error } = action;
  const hasFailed = action.state === "failed";
  const state = hasFailed ? "failed" : at <= now ? "waiting" : isRunning(action) ? "running" : "pending";
  const progress = {
    attempt: attempts - left,
    attempts,
    error,
    ...(hasFailed && { failed_at: at, error: error ?? NO_REASON }),
  };
  return { id, state, at, call, action: true, ...progress };
}
