// A timer is converted when it runs, so `calls` adds no step to a migration. From the first switch on, a timer's row
// states the version of its call: `[NAME, ARGUMENT, { version }]`. A version without a list leaves timers as they are.
import type { Call } from "../define/calls.ts";
import { callAfter, type CallConversions, type ConversionPath, isConvertible } from "./call_conversions.ts";
import type { DeployRecord, PlannedStep } from "../program.ts";
import { changeIn } from "./call_changes.ts";
import { RECORDED_VERSIONS } from "../deploys/deploy_record.ts";
import type { DeclaredBuild, DeclaredStep } from "./build.ts";
import { synchronous } from "../define/handlers.ts";

/** Returns the record with which a file takes over the timers of a version. */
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
  build: DeclaredBuild,
  name: string,
  version: number,
): boolean {
  const step = build.steps.findLast((step) =>
    step.kind === "eachTimer" && step.target === name && step.version <= version
  );
  return calls.changed.some((other) => {
    const change = changeIn(calls.changes[other], "commands", name);
    if (change === undefined || other > version || other <= (step?.version ?? build.oldest)) return false;
    return !isConvertible(change) || change.argument !== undefined || (change.as ?? name) !== name;
  });
}

/** Runs the function of an `eachTimer`. */
export function convertedBy({ run }: DeclaredStep, argument: unknown): unknown {
  const converted = synchronous("its function", run(argument), "migration");
  if (converted !== undefined || argument === undefined) return converted;
  throw new Error("the conversion has returned nothing: return the new argument");
}

/** The call of a timer or action, on its way to the file's version. */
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

  /** Returns `null` if it must wait for another file. The call catches up on any `steps` that it has missed. */
  in(version: number, steps: readonly DeclaredStep[] = []): Call | null {
    const from = this.#version;
    for (const step of this.#mayHaveMissedSteps ? steps : []) {
      if (step.version <= from || step.version > version || !this.isTargetOf(step)) continue;
      const old = this.in(step.version - 1);
      if (old === null) return null;
      [this.#name, this.#argument, this.#version] = [step.target, convertedBy(step, old[1]), step.version];
    }
    const path = this.#pathTo(version);
    return path && callAfter(path, this.#argument);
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
