// A timer is converted when it runs, so `calls` adds no step to a migration. Once a file with `calls` has changed the
// version, a timer's row states the version of its call: `[NAME, ARGUMENT, { version }]`. A version without a list
// leaves timers as they are, because a file of 0.7 has none.
import type { Call } from "../calls.ts";
import { callAfter, type CallConversions } from "./call_conversions.ts";
import type { Keys, PlannedStep } from "../../node/machine/replicated/program.ts";
import { REFUSALS } from "../../node/state/refusals.ts";
import { changeIn } from "./call_changes.ts";
import { tryParse } from "../../node/state/json.ts";

/** Adds a version to the JSON of a call. */
export function withVersion(call: string, hasArgument: boolean, version: number | undefined): string {
  if (version === undefined) return call;
  const rest = hasArgument ? [{ version }] : [null, { version, omitted: true }];
  return `${call.slice(0, -1)},${JSON.stringify(rest).slice(1)}`;
}

/** `unstated` is the version of a timer that states none. */
export function readTimer(calls: CallConversions, row: unknown, unstated: number): readonly [Call, version: number] {
  const [name, argument, stated] = Array.isArray(row) ? row : [];
  const call: Call = [name, stated?.omitted ? undefined : argument];
  const version = Number.isInteger(stated?.version) ? stated.version : unstated;
  if (calls.isCurrent("commands", name)) return [call, version];
  // A former name shows that the timer is older than its renaming, even if that was listed only afterwards.
  const renaming = Object.entries(calls.changes).findLast(([, list]) => changeIn(list, "commands", name)?.as);
  return [call, Math.min(version, Number(renaming?.[0] ?? Infinity) - 1)];
}

/** Returns the call of a due timer in the file's version. One without a conversion waits for another file. */
export function currentTimerCall(calls: CallConversions, keys: Keys, value: string, unstated: number): string {
  const [[name, argument], version] = readTimer(calls, tryParse(value), unstated);
  const path = calls.pathOf("commands", name, version);
  if (path.version < calls.version) keys.defer(REFUSALS.outdatedCall(version, path.version + 1).text);
  return JSON.stringify(callAfter(path, argument));
}

/** Returns the name of a timer after `eachTimer`, which takes the place of that version's conversion. */
export function nameAfter(calls: CallConversions, { version, target }: PlannedStep): string {
  return changeIn(calls.changes[version], "commands", target)?.as ?? target;
}

export function canRunTimer(
  calls: CallConversions,
  value: string,
  unstated: number,
  steps: readonly PlannedStep[],
): boolean {
  let [[name], version] = readTimer(calls, tryParse(value), unstated);
  for (const step of steps) {
    if (step.kind !== "eachTimer" || calls.pathOf("commands", name, version, step.version - 1).name !== step.target) {
      continue;
    }
    [name, version] = [nameAfter(calls, step), step.version];
  }
  const path = calls.pathOf("commands", name, version);
  return path.version >= calls.version && calls.isCurrent("commands", path.name);
}
