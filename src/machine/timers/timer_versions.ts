// A timer is converted when it runs, so `calls` adds no step to a migration. From the first switch on, a timer's row
// states the version of its call: `[NAME, ARGUMENT, { version }]`. A version without a list leaves timers as they are.
import { type Call, synchronous } from "../define/calls.ts";
import { checkedJson, ITEM } from "../define/plain_json.ts";
import { callAfter, type CallConversions, type ConversionPath, isConvertible } from "../migrations/call_conversions.ts";
import type { DeployRecord, Item, Keys, PlannedStep, UnlistedCall } from "../program.ts";
import { convertChecked } from "../migrations/lost_fields.ts";
import { changeIn } from "../migrations/call_changes.ts";
import { parseLayout, RECORDED_VERSIONS, versionIn } from "../deploys/layout.ts";
import type { DeclaredModel, DeclaredStep } from "../migrations/data_model.ts";
import { invalidArgument } from "../../store/refusals.ts";
import { revisionOf, type Row } from "../../store/steps.ts";
import { FAILED_PREFIX, LAYOUT_KEY, MACHINE_PREFIX, TIMER_PREFIX } from "../machine_keys.ts";
import { withCall, withVersion } from "./timer_rows.ts";

/** Returns the record with which a build takes over the timers of a version. */
export function withTimerVersions(calls: CallConversions, from: number, deploy: DeployRecord = {}): DeployRecord {
  const { timerVersion = from, changedCalls = [] } = deploy;
  // This includes a list that was corrected after its version had taken effect.
  const changed = calls.changed.filter((version) => version > timerVersion);
  if (changed.length === 0) return deploy;
  const all = [...new Set([...changedCalls, ...changed])].sort((a, b) => a - b);
  return { timerVersion, ...deploy, changedCalls: all.slice(-RECORDED_VERSIONS) };
}

/**
 * See `CallHistory`. An `eachTimer` has brought the older timers up to its version, and a deleted migration may have.
 */
export function changesOlderTimers(
  calls: CallConversions,
  model: DeclaredModel,
  name: string,
  version: number,
): boolean {
  const step = model.steps.findLast((step) =>
    step.kind === "eachTimer" && step.target === name && step.version <= version
  );
  return calls.changed.some((other) => {
    const change = changeIn(calls.changes[other], "commands", name);
    if (change === undefined || other > version || other <= (step?.version ?? model.oldest)) return false;
    return !isConvertible(change) || change.argument !== undefined || (change.as ?? name) !== name;
  });
}

/** Runs the function of an `eachTimer`. */
export function convertedBy({ run, drops }: DeclaredStep, argument: unknown): unknown {
  const convert = (old: unknown): unknown =>
    checkedJson({ ...ITEM, subject: "the converted argument" }, synchronous("its function", run(old), "migration"));
  const converted = convertChecked(argument, convert, drops);
  if (converted !== undefined || argument === undefined) return converted;
  throw new Error("the conversion has returned nothing: return the new argument");
}

/** The call of a timer or action, on its way to the build's version. */
export class TimerCall {
  #name: string;
  #version: number;
  #argument: unknown;
  /**
   * Whether an `eachTimer` may have missed the call: an older worker can add a result after the step has passed, and a
   * renamed action had another name then.
   */
  readonly #mayHaveMissedSteps: boolean;

  constructor(private readonly calls: CallConversions, private readonly deploy: DeployRecord, row: unknown) {
    const [name, argument, stated] = Array.isArray(row) ? row : [];
    this.#name = name;
    this.#mayHaveMissedSteps = stated?.result === true || stated?.renamed === true;
    this.#argument = stated?.omitted ? undefined : argument;
    this.#version = Number.isInteger(stated?.version) ? stated.version : deploy.timerVersion ?? calls.version;
    if (calls.isCurrent("commands", name) || calls.actions.has(name)) return;
    // A former name shows that the timer is older than its renaming, even if that was listed only afterwards.
    const renaming = Object.entries(calls.changes).findLast(([, list]) => changeIn(list, "commands", name)?.as);
    this.#version = Math.min(this.#version, Number(renaming?.[0] ?? Infinity) - 1);
  }

  /** Returns `null` if it cannot be converted that far. */
  #pathTo(version: number): ConversionPath | null {
    const { calls, deploy: { changedCalls = [] } } = this;
    const isLost = changedCalls.some((other) => other > this.#version && other <= version && !calls.changes[other]);
    const path = calls.pathOf("commands", this.#name, this.#version, version);
    return isLost || path.version < version ? null : path;
  }

  /** Returns `null` if it must wait for another build. The call catches up on any `steps` that it has missed. */
  in(version: number, steps: readonly DeclaredStep[] = []): Call | null {
    const from = this.#version;
    for (const step of this.#mayHaveMissedSteps ? steps : []) {
      if (step.version <= from || step.version > version || !this.isTargetOf(step)) continue;
      if (!this.pass(step)) return null;
    }
    const path = this.#pathTo(version);
    return path && callAfter(path, this.#argument);
  }

  /** Applies an `eachTimer` of which it is a target. Returns `false` if it cannot be converted that far. */
  pass(step: DeclaredStep, missed: readonly DeclaredStep[] = []): boolean {
    const old = this.in(step.version - 1, missed);
    if (old === null) return false;
    [this.#name, this.#argument, this.#version] = [step.target, convertedBy(step, old[1]), step.version];
    return true;
  }

  /** Read this after `in`. A timer has no answer, so without an argument it has nothing that could be misread. */
  get unlisted(): UnlistedCall[] {
    return this.#argument === undefined ? [] : this.calls.unlisted("commands", this.#name, this.#version);
  }

  isTargetOf({ kind, target, version }: PlannedStep): boolean {
    return kind === "eachTimer" && this.calls.nameIn("commands", this.#name, this.#version, version) === target;
  }

  /** Returns `null` if it cannot be converted. Runs none of the machine's code. The object is useless afterwards. */
  nameAfter(steps: readonly PlannedStep[]): string | null {
    for (const step of steps) {
      if (!this.isTargetOf(step)) continue;
      if (this.#pathTo(step.version - 1) === null) return null;
      [this.#name, this.#version] = [step.target, step.version];
    }
    return this.#pathTo(this.calls.version)?.name ?? null;
  }
}

// Stored data may have had a switch that left its timers without a version. The timers that
// existed at such a switch can be of any earlier version, so it is unknown whether they need a conversion that is added
// to `calls` later.

const REVISION_IN_ID = /\/\d+-(\d{16})-\d+(?:-[\da-f-]{36})?$/;

/** Unlike `get`, this returns the revision too. */
export function rowIn(keys: Keys, key: string): Item | undefined {
  return keys.scan(key, `${key}\0`)[0];
}

/**
 * A timer that states no version is assumed to have `timerVersion`, or else the data's version. Returns the first
 * revision from which that assumption is known to be right.
 */
export function firstKnownRevision(header: Item, { timerVersion, timersSince }: DeployRecord = {}): number {
  if (timersSince?.version === (timerVersion ?? versionIn(header[1]))) return timersSince.revision;
  // Every switch and every restore writes the header, so later timers were scheduled by the data's current version.
  return timerVersion === undefined ? revisionOf(header as Row) : Infinity;
}

/**
 * Returns whether a timer may have been scheduled before the revision `firstKnown`. The IDs of actions, results and
 * recurrences do not match `REVISION_IN_ID`. The first two state their version, and recurrences need none.
 */
export function mayPredate(row: Item, firstKnown: number): boolean {
  const scheduled = Number(REVISION_IN_ID.exec(row[0])?.[1]);
  // If the revision in the ID is later than the row's own, the timer was restored from another cluster's backup.
  return firstKnown > 0 && (scheduled < firstKnown || scheduled > revisionOf(row as Row));
}

/** Stores the version that an operator has given in those `timers` whose version is unknown. Returns their number. */
export function stateVersion(
  keys: Keys,
  timers: readonly { id: string; call: readonly unknown[] }[],
  text: string,
): number {
  const header = rowIn(keys, MACHINE_PREFIX)!;
  const newest = versionIn(header[1])!;
  if (!/^[1-9]\d*$/.test(text) || Number(text) > newest) {
    throw invalidArgument(`"version" must be the one that has scheduled the timers, from "1" to "${newest}"`);
  }
  const firstKnown = firstKnownRevision(header, parseLayout(keys.peek(LAYOUT_KEY)).deploy);
  let count = 0;
  for (const { id, call } of timers) {
    const row = rowIn(keys, TIMER_PREFIX + id) ?? rowIn(keys, FAILED_PREFIX + id);
    if (row === undefined || !mayPredate(row, firstKnown) || ![1, 2].includes(call.length)) continue;
    keys.set(row[0], withCall(row, withVersion(JSON.stringify(call), call.length > 1, Number(text))));
    count++;
  }
  return count;
}
