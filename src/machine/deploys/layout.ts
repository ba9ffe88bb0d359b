// The shape of a machine's data is itself data: the header has its version, and one row has the pending
// steps. Replicas apply writes to these as to any row, so they agree whatever their builds declare (C12 in safety.md).
import { tryParse } from "../../common/json.ts";
import type { DataModel, DeployRecord, PlannedStep } from "../program.ts";
import { MACHINE_PREFIX } from "../machine_keys.ts";

/** Followed by `COLLECTION/ID`, it marks an item that was written before its conversion reached it. */
export const MARKER_PREFIX = `${MACHINE_PREFIX}.converted/`;

/** How many versions the `DeployRecord` covers. Every page writes the layout, and a full store has little reserve. */
export const RECORDED_VERSIONS = 32;

export interface PendingStep extends PlannedStep {
  /** The last key that the step has handled, without the prefix of its target. */
  readonly after?: string;
  /**
   * The last key that the step must handle. Items with later keys were written by the step's version, and need no
   * conversion. Absent while the step's target is closed.
   */
  readonly last?: string;
  /** How many keys it has handled. */
  readonly done?: number;
  /** Set once a `walk` or a plain function has finished. Its collections stay closed until their items are checked. */
  readonly check?: CheckProgress;
}

export interface CheckProgress {
  /** The lowest key of the store that is yet to be checked. */
  readonly next: string;
  /** How many of the recorded misfits it has passed, for each kind. */
  readonly counts: Readonly<Record<string, number>>;
}

export interface Layout {
  readonly deploy?: DeployRecord;
  /** The pending steps, in the order in which they run. */
  readonly steps: readonly PendingStep[];
}

/** Why a build cannot run the machine's calls. */
export interface Blocker {
  /**
   * Whether the build is `older` or `newer` than the data, has a `mistake`, must leave the calls to an `other`
   * build, or a migration has `closed` the machine.
   */
  readonly kind: "older" | "newer" | "mistake" | "other" | "closed";
  readonly text: string;
  readonly next: string;
}

/** The part of a build that decides which data it can use. */
type Declared = Omit<DataModel, "steps" | "indexes"> & { readonly steps: readonly Pick<PlannedStep, "id" | "uses">[] };

export const NO_LAYOUT: Layout = { steps: [] };

/** Accepts any text, because a restore can write one. */
export function parseLayout(text: string | null | undefined): Layout {
  const { steps, deploy } = Object(text && tryParse(text));
  const isValid = Array.isArray(steps) &&
    steps.every((step) =>
      typeof step?.target === "string" && Number.isSafeInteger(step.version) && Array.isArray(step.uses ?? [])
    ) && Array.isArray(deploy?.changedCalls ?? []) && (deploy?.build === undefined || isBuildRecord(deploy.build));
  // A backup may have a step that fills the rows of an index. Nodes compute their indexes, so it has no job.
  return isValid ? { steps: steps.filter(({ kind }) => kind !== "index"), ...(deploy && { deploy }) } : NO_LAYOUT;
}

function isBuildRecord(record: unknown): boolean {
  const { ids, former, collections, misfits } = Object(record);
  return [ids, former, collections, misfits].every(Array.isArray) &&
    misfits.every((misfit: unknown) => typeof Object(misfit).check === "string");
}

/** Returns the layout row. Its format, which backups share, lists the indexes that have rows. There are none. */
export function formatLayout({ steps, deploy }: Layout): string {
  return JSON.stringify({ indexes: {}, unfilled: [], steps, deploy });
}

/** Returns the steps between the items of a version and a build, whether or not the build has taken effect. */
export function stepsAhead({ steps }: Layout, from: number, model: DataModel): readonly PendingStep[] {
  const added = model.steps.filter((step) => step.version > from);
  return [
    ...steps,
    ...added.map(({ id, version, kind, target, uses }) => ({ id, version, kind, target, ...(uses && { uses }) })),
  ];
}

/** Returns the version in a header; `null` if there is no header, or a restore has replaced it. */
export function versionIn(header: string | null | undefined): number | null {
  const match = /^\{"name":.*,"version":([1-9]\d*)\}$/s.exec(header ?? "");
  return match && Number(match[1]);
}

/**
 * Parses the header of a machine that a restore has closed; `null` for any other. `version` is the one that the data
 * had before: 0 if it had no header, and absent if the restore has not recorded it.
 */
export function parseClosedHeader(header: string | null | undefined): { readonly version?: number } | null {
  const match = /^(?:comparing|restoring) [\da-f]{8} (\d*) *$/.exec(header ?? "");
  return match && (match[1] ? { version: Number(match[1]) } : {});
}

/** Returns whether calls must wait for this step, because its effect on an item cannot be computed from that item. */
export function isExclusive({ kind }: PlannedStep): boolean {
  return kind !== "each";
}

export function closesMachine(step: PlannedStep): boolean {
  return isExclusive(step) && step.uses === undefined;
}

/** Returns whether a collection, or `TIMERS`, must wait for any of these steps. */
export function isClosedBy(steps: readonly PlannedStep[], name: string): boolean {
  return steps.some((step) => isExclusive(step) && (step.uses?.includes(name) ?? true));
}

/** Returns whether a `walk` or a plain function has yet to give a collection the shape that the build expects. */
export function awaitsShape(steps: readonly PendingStep[], name: string): boolean {
  return isClosedBy(steps.filter(({ kind, check }) => kind !== "eachTimer" && check === undefined), name);
}

/** Returns why a build cannot run calls on data with this version and layout; `null` if it can. */
export function blockerOf(model: Declared, version: number, { steps }: Layout): Blocker | null {
  const versions = `the state machine's build has version ${model.version}, and its data has version ${version}`;
  if (model.version < version) {
    return { kind: "older", text: versions, next: "deploy the newer build, or restore an older backup" };
  }
  if (version < model.oldest) {
    const next = `put version ${model.oldest} into versions`;
    return { kind: "mistake", text: `${versions}, but a migration is missing`, next };
  }
  const lost = steps.find(({ id }) => !model.steps.some((step) => step.id === id));
  if (lost !== undefined) {
    const text = `migration ${lost.version} is unfinished, and the build lacks it or has other steps for it`;
    return { kind: "mistake", text, next: "put its steps back, and change only their functions" };
  }
  if (model.version > version) {
    return { kind: "newer", text: versions, next: "see in paxos status whether the switch is waiting or has failed" };
  }
  // The library closes single collections, so a build whose step lacks `uses` must wait for the whole step.
  const isNarrow = ({ id, uses }: PendingStep) => uses && model.steps.some((step) => step.id === id && step.uses);
  if (steps.filter(isExclusive).every(isNarrow)) return null;
  const text = `the state machine is migrating to version ${version}`;
  return { kind: "closed", text, next: "try again later, and see paxos status" };
}
