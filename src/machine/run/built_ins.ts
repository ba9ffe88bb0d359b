// The table of the calls that every machine has besides its own. They run in a workspace, like the machine's own calls.
import { refuseRounding } from "../define/calls.ts";
import type { Program } from "../program.ts";
import { setRecurrences } from "../timers/recurrences.ts";
import { cancelTimers, listTimers, retriedAs, retryTimers } from "../timers/timer_calls.ts";
import type { Rows, Workspace } from "./workspace.ts";
import { expireAnswers, saveCountdown } from "./commands/answer_rows.ts";
import { correctMisfits, keepSoleBuild, migrate, takeOver } from "../deploys/deploy_record.ts";
import {
  actionsDue,
  finishActions,
  renewClaims,
  resultCommands,
  rightToAction,
  takeActions,
  withActions,
} from "../actions/worker_calls.ts";
import type { Call } from "./call.ts";
import type { CommandPlace } from "../../store/state_machine.ts";
import { ALL_TIMERS } from "../timers/timer_rows.ts";
import { backlogsOf } from "../timers/backlogs.ts";
import { listCollections, rightToCollections } from "./key_counts.ts";
import { checkPage } from "../indexes/page_check.ts";
import { CHECK_QUERY } from "../../protocol/requests.ts";
import { REPAIR, repair } from "./repair.ts";
import { REVERT, revert } from "./revert.ts";

/** The fields of an argument that has not been validated yet. */
type Fields = Readonly<Record<string, unknown>>;

/** One row of `BUILT_INS`. */
export interface BuiltIn {
  /** Clients send a `query` or a `command`. Only nodes can propose `maintenance`. */
  readonly kind: "query" | "command" | "maintenance";
  /**
   * Must validate the argument. What it returns is the call's result. If that has pages, also list the call in `PAGED`
   * in calls.ts, so that the command line follows them.
   */
  readonly run: (keys: Workspace, argument: never, now: number, program: Program, place: CommandPlace) => unknown;
  /**
   * The key that an HTTP token must have the right to, in order to make the call. The default is `_machine/`, which
   * a token has only if it may also restore the machine.
   */
  readonly right?: string | ((argument: Fields) => string);
  /** Returns the names of the machine's commands that the call will cause to run. A token needs their rights too. */
  readonly causes?: (argument: Fields) => readonly unknown[];
  /**
   * Any command that adds no keys may exceed the quota by a small reserve. With this set, it has no limit, so
   * it must add little. Maintenance never has one, except for a migration.
   */
  readonly inFullStore?: true;
  /**
   * By default, a command is `unavailable`, so that its client waits, while this node's build cannot run the machine's
   * calls, as during some migrations. With `runs`, it never waits. With `if halted`, it is refused during any migration
   * that has not failed. This applies only to commands.
   */
  readonly inMigration?: "runs" | "if halted";
  /** Set if the call is meant to use the node's spare time, so that it is not reported for keeping the node busy. */
  readonly usesSpareTime?: true;
  /** Set if the call adds many timers that are due at once, so that the next entry must have space for them. */
  readonly addsDueTimers?: true;
  /** Set if the call runs the user's code for the `name` in its argument. It is then timed and suspended per name. */
  readonly runsPerName?: true;
  /** Completes a result that refers to rows, at the node that responds to the client. */
  readonly forClient?: (rows: Rows, result: string) => string;
}

const COMMAND = { kind: "command" } as const;
const MAINTENANCE = { kind: "maintenance" } as const;
const ON_TIMERS = { ...COMMAND, right: ALL_TIMERS };
const WORKER = { ...COMMAND, right: rightToAction };

export const BUILT_INS: ReadonlyMap<unknown, BuiltIn> = new Map<string, BuiltIn>([
  [".timers", { kind: "query", run: listTimers, right: ALL_TIMERS }],
  [".timers.counts", {
    kind: "query",
    run: (keys, _, now, program) => backlogsOf(keys, keys.contents!, now, program),
    right: ALL_TIMERS,
  }],
  [".collections", { kind: "query", run: listCollections, right: rightToCollections }],
  [CHECK_QUERY, { kind: "query", run: checkPage, usesSpareTime: true }],
  // Cancelling a timer and repairing an item are the means to get a failed migration going again.
  [".timers.cancel", { ...ON_TIMERS, run: cancelTimers, inMigration: "runs" }],
  [REPAIR, { ...COMMAND, run: repair, inMigration: "if halted" }],
  [REVERT, { ...COMMAND, run: revert }],
  // A retry may exceed the quota, because it adds only a few bytes to each row, and lets the workers delete those rows.
  [".timers.retry", { ...ON_TIMERS, run: retryTimers, causes: retriedAs, inFullStore: true }],
  [".actions.due", { kind: "query", run: actionsDue, right: rightToAction }],
  [".actions.claim", { ...WORKER, run: takeActions, runsPerName: true, forClient: withActions }],
  // Renewing and finishing go on during a migration. They run none of the machine's code, and if they were refused, the
  // claims would lapse, and other workers would repeat the side effects that are under way.
  [".actions.renew", { ...WORKER, run: renewClaims, inMigration: "runs" }],
  [".actions.finish", {
    ...WORKER,
    run: finishActions,
    causes: resultCommands,
    inMigration: "runs",
    addsDueTimers: true,
  }],
  [".migrate", { ...MAINTENANCE, run: migrate, usesSpareTime: true }],
  [".takeOver", { ...MAINTENANCE, run: takeOver, usesSpareTime: true }],
  [".misfits", { ...MAINTENANCE, run: correctMisfits }],
  [".soleBuild", { ...MAINTENANCE, run: keepSoleBuild }],
  [".recurring", { ...MAINTENANCE, run: setRecurrences }],
  [".idempotency.countdown", { ...MAINTENANCE, run: saveCountdown }],
  [".idempotency.expire", { ...MAINTENANCE, run: expireAnswers }],
]);

/** Returns whether the call has the form of a built-in one. The machine's own calls are not parsed for this. */
export function looksBuiltIn(call: Call): boolean {
  return call.form === "reserved" && call.binding === null && call.isSingle;
}

/** Like `builtInOf`, but does not parse the argument, so the call may be malformed. Use it only for scheduling. */
export function rowNamedBy({ kind, form, name }: Call): BuiltIn | undefined {
  const builtIn = form === "reserved" ? BUILT_INS.get(name) : undefined;
  return builtIn?.kind === (kind === "timer" ? "command" : kind) ? builtIn : undefined;
}

/** Returns the call's row of `BUILT_INS`; `undefined` if there is no row with its name and kind. */
export function builtInOf(call: Call): BuiltIn | undefined {
  const builtIn = rowNamedBy(call);
  return builtIn !== undefined && looksBuiltIn(call) ? builtIn : undefined;
}

export function runsInFullStore(call: Call): boolean {
  return rowNamedBy(call)?.inFullStore === true && looksBuiltIn(call);
}

/** Returns the result as JSON. */
export function runBuiltIn(
  { run }: BuiltIn,
  { argument, text }: Call,
  keys: Workspace,
  place: CommandPlace,
  program: Program,
): string | undefined {
  refuseRounding(text);
  return JSON.stringify(run(keys, argument as never, place.now, program, place));
}
