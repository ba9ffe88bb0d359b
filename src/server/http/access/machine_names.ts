// Removes the names of a state machine's calls, actions and collections from a status.
import { OTHER_ACTIONS } from "../../../protocol/activity.ts";
import type { Diagnostic, DiagnosticCode, FindingCode, FindingReport } from "../../../protocol/diagnostic.ts";
import type { StatusResult, TimerReport } from "../../../protocol/responses.ts";

/** Replaces the text of each finding that can name a call, an action or a collection. */
const WITHOUT_NAMES: ReadonlyMap<string | undefined, string> = new Map<DiagnosticCode | FindingCode, string>([
  ["busy_machine", "the node has spent over a third of its time in the state machine"],
  ["call_suspended", "the node has suspended a call that keeps exceeding its time limit"],
  ["fatal_call", "the node refuses a call during which it has crashed twice"],
  ["index_failed", "an index of the node has failed"],
  ["index_halted", "an index of the node has failed"],
  ["migration_halted", "a migration of the state machine cannot go on"],
  ["misfit_items", "some stored items do not fit the node's build"],
  ["missing_command", "the node's build cannot run some of the waiting timers or actions"],
  ["switch_failed", "a migration of the state machine cannot go on"],
  ["unbound_calls", "the node has refused calls that state no version"],
  ["undeclared_collection", "the node's build does not declare a stored collection"],
  ["unfit_file", "the node runs no calls, because its build does not fit the data"],
  ["unlisted_calls", "the next version has changed calls that it does not list"],
  ["unversioned_timers", "some timers have no stored version"],
]);
const SEE_STATUS = "see paxos status, with the right to read _machine/";

/** `listsTimers` says whether the caller may list the timers and actions, and so knows their names anyway. */
export function withoutMachineNames<T extends StatusResult>(status: T, listsTimers: boolean): T {
  const { troubles, refusals, notices, timers, machine } = status;
  return {
    ...status,
    troubles: troubles.map(withoutNames),
    ...(refusals && { refusals: refusals.map(withoutNames) }),
    ...(notices && { notices: notices.map(withoutNames) }),
    ...(timers && !listsTimers && { timers: unnamedTimers(timers) }),
    ...(machine && { machine: unnamedSteps(machine) }),
  };
}

function withoutNames<Finding extends Diagnostic | FindingReport>(finding: Finding): Finding {
  const text = WITHOUT_NAMES.get(finding.code);
  return text === undefined ? finding : { ...finding, text, next: SEE_STATUS };
}

function unnamedTimers({ waiting, retrying, ...counts }: TimerReport): TimerReport {
  const reasons = new Set(waiting.map(({ reason }) => reason));
  return {
    ...counts,
    names: [],
    waiting: [...reasons].map((reason) => ({ name: OTHER_ACTIONS, reason })),
    ...(retrying && { retrying: { ...retrying, names: [] } }),
  };
}

type MachineReport = NonNullable<StatusResult["machine"]>;

/** Indexes and the steps of migrations name their collections. */
function unnamedSteps({ file, migration, ...rest }: MachineReport): MachineReport {
  return {
    ...rest,
    ...(file && { file: { ...file, steps: [], indexes: {} } }),
    ...(migration && { migration: { ...migration, target: OTHER_ACTIONS, ...(migration.uses && { uses: [] }) } }),
  };
}
