// The calls that every keyed machine has besides its own. They run in a workspace, as its own do. With `everyNode`,
// each replica runs the commands, so their effects may change only with the protocol version.
import type { Update } from "../../state/entry.ts";
import { tryParse } from "../../state/json.ts";
import { invalidArgument, machineFailure, RefusalError, REFUSALS } from "../../state/refusals.ts";
import { dropFailures } from "./failed_timers.ts";
import type { Keys, Periods, Program } from "./program.ts";
import { setRecurrences } from "./recurrences.ts";
import { cancelTimers, listTimers, retryTimers } from "./timer_calls.ts";
import { type Rows, Workspace } from "./workspace.ts";
import { expireAnswers, expiredAnswers } from "./kept_answers.ts";
import { isUpkeep, type UpkeepCall, type UpkeepUpdate, upkeepUpdate } from "./upkeep_updates.ts";
import { dropIndexRows } from "./index_rows.ts";
import { handOver } from "./deploy_record.ts";
import { actionsDue, renewClaims, takeActions } from "./actions/claims.ts";
import { finishActions } from "./actions/finish.ts";

type BuiltIn = (keys: Keys, argument: never, now: number, program: Program) => unknown;

export const REPAIR = ".repair";

/** Clients call `queries` and `commands`. Only nodes can propose `upkeep`. `.migrate` is in the `Program`. */
export const BUILT_INS: Readonly<Record<"queries" | "commands" | "upkeep", ReadonlyMap<unknown, BuiltIn>>> = {
  queries: new Map<string, BuiltIn>([[".timers", listTimers], [".actions.due", actionsDue]]),
  commands: new Map<string, BuiltIn>([
    [".timers.cancel", cancelTimers],
    [".timers.retry", retryTimers],
    [".actions.claim", takeActions],
    [".actions.renew", renewClaims],
    [".actions.finish", finishActions],
    [REPAIR, repair],
  ]),
  upkeep: new Map<UpkeepCall[0], BuiltIn>([
    [".timers.drop", dropFailures],
    [".migrate.handOver", handOver],
    [".recurring", setRecurrences],
    [".indexes.drop", dropIndexRows],
    [".idempotency.expire", expireAnswers],
  ]),
};

export function isWorkerCall(name: unknown): boolean {
  return (BUILT_INS.commands.has(name) || BUILT_INS.queries.has(name)) && String(name).startsWith(".actions.");
}

/** `expect` is the text that the item must have, or `null` if it must not exist. */
function repair(keys: Keys, argument: unknown, _now: number, program: Program): { existed: boolean } {
  const { key, value, expect } = Object(argument);
  if (typeof key !== "string" || (typeof value !== "string" && value !== null)) {
    throw invalidArgument('give the "key" of an item, and its "value" as text, or null to delete it');
  }
  if (program.repair === undefined) throw machineFailure("the machine has a library from before 0.7: bundle it again");
  const stored = keys.get(key);
  // This validates the key, so that the refusal below can quote nothing but an item.
  program.repair(keys, key, value);
  if (expect !== undefined && expect !== stored) throw new RefusalError(REFUSALS.otherValue(stored, expect));
  return { existed: stored !== null };
}

/** Parses only a call whose name starts with a dot, so that the machine's own calls cost next to nothing. */
export function parseBuiltIn(text: string | null): readonly [name?: string, argument?: unknown] {
  const call = text !== null && /^\s*\[\s*"\./.test(text) ? tryParse(text) as [string] | null : null;
  return call !== null && call.length <= 2 ? call : [];
}

/** Returns a function that runs the call and returns JSON; `null` if the text is no built-in call of this kind. */
export function builtInOf(
  kind: keyof typeof BUILT_INS,
  text: string | null,
): ((keys: Keys, now: number, program: Program) => string | undefined) | null {
  const [name, argument] = parseBuiltIn(text);
  const run = BUILT_INS[kind].get(name);
  return run === undefined ? null : (keys, now, program) => JSON.stringify(run(keys, argument as never, now, program));
}

/** Returns the update that switches the data to a version, or runs its next page. */
export function migrationUpdate(version: number): UpkeepUpdate {
  return upkeepUpdate(".migrate", version);
}

export function isMigration(update: Update): boolean {
  return isUpkeep(update) && parseBuiltIn(update.value)[0] === ".migrate";
}

export function isRetry(update: Update): boolean {
  return update.value?.includes(".timers.retry") === true && parseBuiltIn(update.value)[0] === ".timers.retry";
}

/** Returns the update that deletes expired answers; `null` if there are none. */
export function expiryUpdate(rows: Rows, now: number): UpkeepUpdate | null {
  const isDue = expiredAnswers(new Workspace(rows, false), now, 1).length > 0;
  return isDue ? upkeepUpdate(".idempotency.expire", null) : null;
}

/** Returns the update that makes the stored recurrences match the declared ones; `null` if they do. */
export function recurrenceUpdate(rows: Rows, periods: Periods = []): UpkeepUpdate | null {
  const trial = new Workspace(rows, true, Infinity);
  setRecurrences(trial, periods, 0);
  return trial.writes.length === 0 ? null : upkeepUpdate(".recurring", periods);
}
