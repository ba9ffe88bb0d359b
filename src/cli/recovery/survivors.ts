// Finds and checks the survivors: the state files and backups from which `recover` can rebuild a cluster.
import { readIfArchive } from "../../backup/archive/reader.ts";
import { readAs } from "../../backup/import/formats.ts";
import { fileInput } from "../../backup/input.ts";
import type { Backup, OnProgress } from "../../backup/item.ts";
import { layoutOf, withoutBuilds } from "../../backup/machine_header.ts";
import type { WorkCounts } from "../../backup/restored_work.ts";
import { parseLayout } from "../../machine/deploys/layout.ts";
import { segmentNames } from "../../node/log/files.ts";
import { StateDamage } from "../../node/node_state.ts";
import type { ClusterConfiguration } from "../../system/config/configuration.ts";
import { MAX_FILE_BYTES } from "../../system/config/text_file.ts";
import { ConfigurationError, osReason } from "../../system/platform/errors.ts";
import { dirname, join } from "../../system/platform/paths.ts";
import { absentAsNull, exists } from "../../system/storage/atomic_file.ts";
import { findStateFile } from "../../system/storage/legacy/border.ts";
import { newestFirst } from "../../system/storage/legacy/newest_state.ts";
import { latestState, readStoredFile } from "../../system/storage/legacy/stored_file.ts";
import type { StoredFile, StoredState } from "../../system/storage/legacy/stored_state.ts";
import type { Survivor } from "../../system/storage/recovery.ts";
import { LogDirectories, logDirectory } from "../../system/storage/log_directory.ts";
import { REAL_HOST, statePath } from "../../system/storage/state_store.ts";
import { recoveredWork, roleOfBackup } from "./recovered_work.ts";
import { survivorOfBackup } from "./survivor_of_backup.ts";

export interface FoundFile extends StoredFile {
  readonly path: string;
  /** The content of the file itself. `state` includes its journals, unless they have the given damage. */
  readonly checkpoint: StoredState;
  readonly journalDamage: string | null;
  readonly segments: LogDirectories;
}

interface FoundBackup extends Survivor, Disposable {
  readonly path: string;
  readonly work: WorkCounts | undefined;
}

export interface Search {
  readonly configuration: ClusterConfiguration;
  readonly stateDir: string;
  readonly holdActions?: boolean;
  /** Selects the point of an archive. */
  readonly at?: string | undefined;
  warn(text: string): void;
  readonly onProgress: OnProgress;
}

/** A larger file is no state file, and is not read into memory to make sure. */
const MAX_STATE_FILE_BYTES = 256_000_000;

/** Returns the state files on this host, the newest first. Their segments are not checked yet. */
export function localFiles({ configuration: { cluster, nodes }, stateDir, warn }: Search): FoundFile[] {
  return [...nodes.keys()].flatMap((name) => {
    const path = findStateFile(stateDir, { name, cluster });
    const skip = (reason: string) => {
      warn(`warning: ${path} is not used: ${reason}`);
      return [];
    };
    const found = unlessDamaged(path, () => readStoredFile(path, { name, cluster }));
    if (found === null) return [];
    if (typeof found === "string") return skip(found);
    // A file outside the cluster's directory does not state its cluster, so only its members can show that.
    const members = found.state.snapshot.members.members.map((member) => member.name);
    if (path !== statePath(stateDir, cluster, name) && !members.every((member) => nodes.has(member))) {
      return skip(`it belongs to a cluster of ${members.join(", ")}`);
    }
    return [withSegments(path, found, [path])];
  }).sort(newestFirst);
}

/** Checks the segments of a local state file, and warns if they are damaged. */
export function isIntact(found: FoundFile, search: Search): boolean {
  const damage = damageOf(found, search);
  if (damage !== null) search.warn(`warning: ${found.path} is not used: ${damage}`);
  return damage === null;
}

function damageOf({ path, state: { log }, journalDamage, segments }: FoundFile, { onProgress }: Search): string | null {
  if (log === undefined) return null;
  const damage = journalDamage ?? unlessDamaged(path, () => {
    for (const [index, name] of segmentNames(log).entries()) {
      segments.read(log.directory, name);
      onProgress("checking", index + 1, log.next - log.first);
    }
  });
  if (typeof damage !== "string") return null;
  // A running node deletes old segments. If the log has moved on, report no damage: `recover` will refuse for a better
  // reason.
  const now = unlessDamaged(path, () => readStoredFile(path)?.state.log);
  return typeof now === "object" && (now.first !== log.first || now.generation !== log.generation) ? null : damage;
}

/**
 * Reads and checks a state file, a backup or a point of an archive. `writtenAt` maps a backup's instance to the one at
 * which its keys are written.
 */
export function readSurvivor(
  path: string,
  writtenAt: (instanceNumber: number) => number,
  search: Search,
): FoundFile | FoundBackup {
  const info = unlessDamaged(path, () => absentAsNull(() => Deno.statSync(path))) as Deno.FileInfo | null;
  if (info?.isDirectory) {
    const example = `${search.configuration.cluster}/NODE.json`;
    throw new ConfigurationError(
      `Cannot recover from ${path}: it is a directory. Name a backup, or a state file such as ${example} in a copy of the state directory.`,
    );
  }
  const archived = readIfArchive(path, search.at, search);
  if (archived !== null) return survivorFrom(archived, writtenAt, search);
  const size = info?.size ?? 0;
  const asState = () =>
    // A pipe can be read only once.
    info?.isFifo || size > MAX_STATE_FILE_BYTES ? "it is too large or a pipe" : stateAt(path, search);
  // A state file is read whole, so a large file is first tried as a backup.
  let state = size > MAX_FILE_BYTES ? null : asState();
  if (state !== null && typeof state !== "string") return completeState(state, path, search);
  let backup: Backup;
  try {
    backup = readAs(fileInput(path, "the backup", "Name a state file or a backup"), "paxos", search);
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    if (typeof (state ??= asState()) !== "string") return completeState(state, path, search);
    throw new ConfigurationError(`${path} is no state file (${state}), and no backup: ${error.message}`);
  }
  return survivorFrom(backup, writtenAt, search);
}

function completeState(state: FoundFile, path: string, search: Search): FoundFile {
  const damage = damageOf(state, search);
  if (damage === null) return state;
  throw new ConfigurationError(
    `Cannot recover from ${path}: ${damage}. Use a complete copy from a stopped node, only the other files, or a backup.`,
  );
}

/** The result owns the backup. */
function survivorFrom(backup: Backup, writtenAt: (instance: number) => number, search: Search): FoundBackup {
  using owned = new DisposableStack();
  const { source, origin } = owned.use(backup);
  const options = { ...search, role: roleOfBackup(origin.cluster, search.configuration) };
  const work = origin.backup_machine ? owned.use(recoveredWork(backup, origin.cluster_id, options)) : undefined;
  const record = parseLayout(layoutOf(backup)).deploy?.build;
  // Unless a recorded build has served these very items, the nodes must check them first.
  const wasServed = backup.isIntact && record !== undefined;
  const contents = work ? { ...work, ...(!wasServed && withoutBuilds(work, record)), source, origin } : backup;
  const survivor = survivorOfBackup(contents, writtenAt(origin.instance ?? 0), search);
  const kept = owned.move();
  return { path: source, ...survivor, work, [Symbol.dispose]: () => kept.dispose() };
}

/** Returns the state file of any node, or how it is damaged. */
function stateAt(path: string, { stateDir }: Search): FoundFile | string {
  return unlessDamaged(path, () => {
    const found = readStoredFile(path);
    if (found === null) return "it does not exist";
    const { name, cluster } = found.owner;
    // The file may have been renamed, linked or moved without its segments.
    const beside = [path, Deno.realPathSync(path)].map((at) => join(dirname(at), `${name}.json`));
    return withSegments(path, found, [...beside, path, statePath(stateDir, cluster, name)]);
  });
}

/** The segments are read from beside the first of `statePaths` that has their directory. */
function withSegments(path: string, file: StoredFile, statePaths: readonly string[]): FoundFile {
  const { log } = file.state;
  const home = log && statePaths.find((at) => exists(REAL_HOST, logDirectory(at, log.directory)));
  const segments = new LogDirectories(home ?? statePaths[0]!);
  const state = unlessDamaged(path, () => latestState(file.state, segments));
  const found = { ...file, path, checkpoint: file.state, segments };
  return typeof state === "string" ? { ...found, journalDamage: state } : { ...found, state, journalDamage: null };
}

/** Returns the result of reading a state, or how that is damaged. Throws if it is unusable for another reason. */
function unlessDamaged<T>(path: string, read: () => T): T | string {
  try {
    return read();
  } catch (error) {
    if (error instanceof StateDamage && error.kind === "damaged") return error.message;
    if (error instanceof Deno.errors.NotCapable) throw error;
    const reason = error instanceof StateDamage ? error.message : osReason(error).replace(/\.$/, "");
    throw new ConfigurationError(`Cannot recover from ${path}: ${reason}.`);
  }
}
