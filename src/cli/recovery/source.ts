// Chooses the data for a recovery, and describes what it has and what it may lack.
import type { WorkCounts } from "../../backup/restored_work.ts";
import { machine } from "../../machine/machine.ts";
import { loadState } from "../../node/log/replay.ts";
import { type NodeState, StateDamage } from "../../node/node_state.ts";
import { loadComposition } from "../../server/user_code/node_file.ts";
import { MachineState } from "../../machine/run/machine_state.ts";
import { Members } from "../../store/members.ts";
import { ConfigurationError, UsageError } from "../../system/platform/errors.ts";
import { type Conversion, type ConversionOptions, convert } from "../../system/storage/legacy/conversion.ts";
import { newestFirst, type NewestState, newestState } from "../../system/storage/legacy/newest_state.ts";
import { COLLECTION, type NextMachine } from "../../system/storage/legacy/opaque_state.ts";
import type { Survivor } from "../../system/storage/recovery.ts";
import { holdWorkIn, roleOf } from "./recovered_work.ts";
import { type FoundFile, isIntact, readSurvivor, type Search } from "./survivors.ts";

export interface Source extends Disposable {
  readonly survivor: Survivor;
  /** The instance of the file or backup, before any vote. */
  readonly instanceNumber: number;
  readonly report: readonly string[];
  /** Whether acknowledged writes may be missing. */
  readonly mayLackWrites: boolean;
  /** What a state machine holds, unless nothing is lost. */
  readonly work: WorkCounts | undefined;
}

export interface SourceOptions extends Search, Pick<ConversionOptions, "next" | "keepsVote"> {
  /** The paths that the operator has named. Without any, `local` is used. */
  readonly from: readonly string[];
  readonly local: readonly FoundFile[];
  /** Maps a backup's instance to the one at which its keys are written. */
  writtenAt(instanceNumber: number): number;
}

/** Changes no file. Throws a `ReportedError` if there is no usable data. */
export function readSource(options: SourceOptions): Source {
  const { from, local, writtenAt, next, keepsVote, stateDir, configuration: { cluster } } = options;
  const files = from.length === 0 ? local.filter((found) => isIntact(found, options)) : [];
  for (const path of from) {
    const found = readSurvivor(path, writtenAt, options);
    if ("state" in found) {
      files.push(found);
      continue;
    }
    const { instanceNumber, work, [Symbol.dispose]: dispose } = found;
    if (from.length > 1 || next !== undefined || keepsVote) {
      dispose();
      throw new UsageError(`${path} is no state file, so it goes with no other --from, and no --node or --keep-vote`);
    }
    const report = [lossReport(found.path, instanceNumber)];
    return { survivor: found, instanceNumber, report, mayLackWrites: true, work, [Symbol.dispose]: dispose };
  }
  if (files.some(({ state }) => state.instanceNumber > 0 || state.acceptor.acceptedValue !== null)) {
    return fromFiles(ofOneCluster(files, options), options);
  }
  throw new ConfigurationError(
    from.length > 0
      ? `Cannot recover from ${from.join(", ")}: its node never received any data.`
      : `${stateDir} has no data of cluster ${cluster}: run this on a host that has some, or name a state file or a backup with --from.`,
  );
}

/**
 * Returns the files of the newest cluster. An interrupted recovery leaves some of the cluster that it has replaced, but
 * named files of unrelated clusters are a mistake.
 */
function ofOneCluster(files: readonly FoundFile[], { from, warn }: SourceOptions): FoundFile[] {
  const newest = files.toSorted(newestFirst)[0]!;
  const { snapshot: { clusterId: newestId }, predecessors = [] } = newest.state;
  return files.filter(({ path, owner, state: { snapshot: { clusterId } } }) => {
    // A file has no ID until its node has learned one, and may have no cluster name.
    if (!differ(clusterId, newestId) && !differ(owner.cluster, newest.owner.cluster)) return true;
    if (from.length > 0 && !predecessors.some(([id]) => id === clusterId)) {
      throw new ConfigurationError(`${newest.path} and ${path} belong to different clusters: name the files of one.`);
    }
    warn(`warning: ${path} is not used: it belongs to another cluster than ${newest.path}`);
    return false;
  });
}

function differ(a: string | undefined, b: string | undefined): boolean {
  return Boolean(a && b && a !== b);
}

function fromFiles(files: readonly FoundFile[], options: SourceOptions): Source {
  const newest = newestState(files);
  const { file: { path, owner, checkpoint, segments }, vote, missing } = newest;
  const role = roleOf(owner.cluster, options.configuration);
  try {
    const state = checkpoint.log?.journal ? loadState(checkpoint as NodeState, segments).state : checkpoint;
    const { instanceNumber } = state;
    let work: WorkCounts | undefined;
    const survivor = convert(state, vote, segments, {
      ...options,
      emptyMachine,
      mustHold: missing.length > 0 || role !== "successor" || options.holdActions === true,
      holdWork: (converted) => work = holdWorkIn(converted, instanceNumber, { ...options, role }),
    });
    const report = reportOf(newest, survivor, options);
    return {
      survivor,
      instanceNumber,
      report,
      work,
      mayLackWrites: missing.length > 0 || survivor.keptVote !== undefined,
      [Symbol.dispose]() {},
    };
  } catch (error) {
    if (!(error instanceof StateDamage)) throw error;
    throw new ConfigurationError(
      `Cannot recover from ${path}: ${error.message}. Use a complete copy from a stopped node, or a backup.`,
    );
  }
}

function lossReport(path: string, instanceNumber: number): string {
  return `${path} ends at instance ${instanceNumber}: what the old cluster chose later is lost`;
}

function reportOf(
  { file: { path, state: { instanceNumber } }, vote, missing }: NewestState<FoundFile>,
  { hasAppliedVote, keptVote, wasOpaque }: Conversion,
  { next }: SourceOptions,
): string[] {
  const lines = missing.length === 0
    ? [`${path} ends at instance ${instanceNumber}: the files of a majority show that the cluster chose nothing later`]
    : [
      lossReport(path, instanceNumber),
      "this is a disaster recovery, because the files are not from a majority of the members: " +
      `if you have the original state file of ${missing.join(" or ")}, name all files with --from`,
    ];
  if (hasAppliedVote) lines.push(`the writes in the vote of instance ${instanceNumber} are included`);
  if (keptVote !== undefined) {
    lines.push(
      `the vote of instance ${instanceNumber} is not applied, although a client may have seen it succeed: ` +
        `its JSON is in the keys under ${keptVote}`,
    );
  }
  if (instanceNumber > 0 && vote?.members?.some(({ kind }) => kind === "remove")) {
    lines.push("the last vote removes a member: do not start that node again");
  }
  if (wasOpaque) {
    lines.push(
      next === undefined
        ? `the state of the old machine is now a plain key under _machine/${COLLECTION}/: to migrate it, use --node`
        : `the state of the old machine is now in the collection ${COLLECTION}, which ${next.path} will migrate`,
    );
  }
  return lines;
}

export const emptyMachine: ConversionOptions["emptyMachine"] = (name) => {
  const Empty = machine({ name, collections: {}, commands: {} });
  return new Empty();
};

/** Loads the file of `recover --node`. */
export async function loadNextMachine(path: string): Promise<NextMachine> {
  const { createMachine } = await loadComposition(path, false);
  const { program } = new MachineState(new Members([]), createMachine?.());
  if (program?.model !== undefined) return { path, name: program.name, model: program.model };
  throw new ConfigurationError(`${path} exports no state machine: name a file with export default machine({ ... }).`);
}
