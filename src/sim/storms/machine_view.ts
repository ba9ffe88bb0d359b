import { fromJson } from "../../node/state/json.ts";
import {
  blockerOf,
  isExclusive,
  type Layout,
  parseLayout,
  versionIn,
} from "../../node/machine/deploys/replicated/layout.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../../node/state/machine_keys.ts";
import { type Build, programOf } from "../../node/machine/replicated/program.ts";
import { MachineRunner } from "../../node/machine/replicated/machine_runner.ts";
import type { Row } from "../../node/state/store/steps.ts";
import { Values } from "../../node/state/values.ts";
import { actionsOfAllBuilds } from "./action_samples.ts";
import type { Subject } from "./subject.ts";

/** The header, and the rows of indexes and migrations. */
const BOOKKEEPING = new RegExp(`^${MACHINE_PREFIX}($|\\.(layout$|index/|indexed/|converted/))`);

/** Returns whether the newest version of the subject's state machine keeps its state in the store. */
export function isKeyed({ createMachine }: Subject): boolean {
  return programOf(createMachine?.() ?? null) !== null;
}

/** Returns whether the subject's nodes may have pages of a migration, or slices of an index, to run. */
export function hasBulkWork({ createMachine, earlierBuilds }: Subject): boolean {
  return earlierBuilds !== undefined || Boolean(programOf(createMachine?.() ?? null)?.indexes?.length);
}

export function hasActions(subject: Subject): boolean {
  return actionsOfAllBuilds(subject).length > 0;
}

/** The arguments of `sample` and `check`. */
export type View = readonly [state: unknown, version: number];

/** Shows a saved state, by default that of a new cluster. Returns `null` if this build cannot read all of it now. */
export type MachineView = (saved?: unknown, version?: number) => View | null;

export function machineView({ createMachine }: Subject): MachineView {
  const runner = new MachineRunner(createMachine?.() ?? new Values());
  const initial = runner.machine.save();
  return (saved = initial, version = runner.identity.oldest) => {
    runner.select(version);
    const { program } = runner;
    if (program === null) return [fromJson(JSON.stringify(saved)), version];
    const build = program.build ?? { version, oldest: version, indexes: {}, steps: [] };
    return isReadable(saved as Row[], build, program.indexes !== undefined)
      ? [program.inspect(saved as Row[]), build.version]
      : null;
  };
}

function shapeOf(rows: readonly Row[]): Readonly<{ version: number | null; layout: Layout }> {
  const textOf = (wanted: string): string | undefined => rows.find(([key]) => key === wanted)?.[1];
  return { version: versionIn(textOf(MACHINE_PREFIX)), layout: parseLayout(textOf(LAYOUT_KEY)) };
}

export function isMigrated(rows: readonly Row[], build: Build): boolean {
  const { version, layout } = shapeOf(rows);
  return version === build.version && layout.steps.length === 0;
}

function isReadable(rows: readonly Row[], build: Build, derives: boolean): boolean {
  const { version, layout } = shapeOf(rows);
  return version === null ||
    (layout.unfilled.length === 0 && !layout.steps.some(isExclusive) &&
      blockerOf(build, version, layout, derives) === null);
}

/** Leaves the saved state of a machine that is not keyed as it is. */
export function withoutBookkeeping<State>(saved: State): State {
  const isHidden = (row: unknown): boolean =>
    Array.isArray(row) && typeof row[0] === "string" && BOOKKEEPING.test(row[0]);
  return Array.isArray(saved) ? saved.filter((row) => !isHidden(row)) as State : saved;
}

export function describeItems(rows: readonly Row[]): string {
  const items = withoutBookkeeping(rows);
  return items.map(([key, value]) => `${key.replace(MACHINE_PREFIX, "")} = ${value}`).join(", ") || "no items";
}
