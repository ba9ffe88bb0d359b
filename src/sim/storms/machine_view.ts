import { standaloneOf } from "../../machine/define/standalone.ts";
import { isExclusive, type Layout, parseLayout, versionIn } from "../../machine/deploys/layout.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../../machine/machine_keys.ts";
import { type DataModel, type PlannedStep, programOf, type Replicable } from "../../machine/program.ts";
import type { Row } from "../../store/steps.ts";
import { actionsOfAllBuilds } from "./action_samples.ts";
import type { Subject } from "./subject.ts";

const MIN_BULK_LIMIT_MS = 5000;

/** The header, and the rows of migrations. */
const BOOKKEEPING = new RegExp(`^${MACHINE_PREFIX}($|\\.(layout$|converted/))`);

/** Returns whether the subject's nodes may have pages of a migration, or slices of an index, to run. */
export function hasBulkWork({ createMachine, earlierBuilds }: Subject): boolean {
  return earlierBuilds !== undefined || Boolean(programOf(createMachine?.() ?? null)?.indexes?.length);
}

export function hasActions(subject: Subject): boolean {
  return actionsOfAllBuilds(subject).length > 0;
}

/** Returns how long a node lets one call of the machine run. */
export function timeLimitOf(machine: Replicable): number {
  return Object(machine).definition.timeLimitMs;
}

/** A node spreads a migration or an index over many calls, so a short limit for one call does not apply. */
export function bulkLimitMs(machine: Replicable): number {
  return Math.max(timeLimitOf(machine), MIN_BULK_LIMIT_MS);
}

/**
 * Returns the collections in the rows of a store, by default that of a new cluster; `null` if this build cannot read
 * all of them now. Without a state machine, it returns the rows.
 */
export type MachineView = (rows?: readonly Row[]) => object | null;

export function machineView({ createMachine }: Subject): MachineView {
  if (createMachine === undefined) return (rows = []) => JSON.parse(JSON.stringify(rows));
  const machine = createMachine();
  const program = programOf(machine)!;
  const emptyRows = standaloneOf(machine).save();
  return (rows = emptyRows) => isReadable(rows, program.model) ? program.inspect(rows) as object : null;
}

function shapeOf(rows: readonly Row[]): Readonly<{ version: number | null; layout: Layout }> {
  const textOf = (wanted: string): string | undefined => rows.find(([key]) => key === wanted)?.[1];
  return { version: versionIn(textOf(MACHINE_PREFIX)), layout: parseLayout(textOf(LAYOUT_KEY)) };
}

export function isMigrated(rows: readonly Row[], model: DataModel): boolean {
  const { version, layout } = shapeOf(rows);
  return version === model.version && layout.steps.length === 0;
}

function isReadable(rows: readonly Row[], model: DataModel): boolean {
  const { version, layout } = shapeOf(rows);
  const convertsOnRead = (step: PlannedStep) => !isExclusive(step) && model.steps.some(({ id }) => id === step.id);
  return version === null || (version === model.version && layout.steps.every(convertsOnRead));
}

export function withoutBookkeeping(rows: readonly Row[]): Row[] {
  return rows.filter(([key]) => !BOOKKEEPING.test(key));
}

export function describeItems(rows: readonly Row[]): string {
  const items = withoutBookkeeping(rows);
  return items.map(([key, value]) => `${key.replace(MACHINE_PREFIX, "")} = ${value}`).join(", ") || "no items";
}
