// Finds and checks the survivors: the state files and backups from which `recover` can rebuild a cluster.
import type { ClusterConfiguration } from "../../system/config/configuration.ts";
import { MAX_FILE_BYTES } from "../../system/config/text_file.ts";
import { type Segment, segmentNames } from "../../node/replica/log/segment.ts";
import { type NodeState, StateDamage } from "../../node/replica/node_state.ts";
import { ConfigurationError, osReason } from "../../system/platform/errors.ts";
import { dirname, join } from "../../system/platform/paths.ts";
import { absentAsNull, exists } from "../../system/storage/atomic_file.ts";
import type { Survivor } from "../../system/storage/recovery.ts";
import { readState } from "../../system/storage/saved_state.ts";
import { segmentDirectory, SegmentStore } from "../../system/storage/segment_files.ts";
import { REAL_HOST, statePath } from "../../system/storage/state_store.ts";
import { readIfArchive } from "./archive/reader.ts";
import { readAs } from "./import/formats.ts";
import { fileInput } from "./input.ts";
import type { Backup, OnProgress } from "./item.ts";
import { type ActionCounts, restoredWork } from "./restored_work.ts";
import { survivorOfBackup } from "./survivor_of_backup.ts";

/** Only a backup has `actions`. Those of a state file are not known before its log is applied. */
export type Found = Survivor & { readonly path: string; readonly actions?: readonly ActionCounts[] };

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

/** Returns the state files on this host that hold data, the newest first. Their segments are not checked yet. */
export function localSurvivors({ configuration: { cluster, nodes }, stateDir, warn }: Search): Found[] {
  return [...nodes.keys()].flatMap((name) => {
    const path = statePath(stateDir, cluster, name);
    const found = unlessDamaged(path, () => readState(path, { name, cluster })?.state);
    if (typeof found !== "string") return found?.instanceNumber ? [survivorOf(path, found, [path])] : [];
    warn(`warning: ${path} is not used: ${found}`);
    return [];
  }).sort((a, b) => b.instanceNumber - a.instanceNumber || acceptedNumberOf(b) - acceptedNumberOf(a));
}

function acceptedNumberOf({ acceptor }: Survivor): number {
  return acceptor?.acceptedId?.number ?? -1;
}

/** Checks the segments of a local state file, and warns if they are damaged. */
export function isIntact(found: Found, search: Search): boolean {
  const damage = damageOf(found, search);
  if (damage !== null) search.warn(`warning: ${found.path} is not used: ${damage}`);
  return damage === null;
}

function damageOf(found: Found, search: Search): string | null {
  const { path, log } = found;
  const damage = unlessDamaged(path, () => segmentsOf(found, "checking", search).forEach(() => {}));
  if (typeof damage !== "string") return null;
  // A running node deletes old segments. If the log has moved on, report no damage: `recover` will refuse for a better
  // reason.
  const now = unlessDamaged(path, () => readState(path)?.state.log);
  return typeof now === "object" && (now.first !== log?.first || now.generation !== log.generation) ? null : damage;
}

export function* segmentsOf(found: Found, task: string, { onProgress }: Search): Generator<Segment, void> {
  const { log, segments } = found;
  if (log === undefined || segments === undefined) return;
  let count = 0;
  for (const segment of segments()) {
    onProgress(task, ++count, log.next - log.first);
    yield segment;
  }
}

/**
 * Reads and checks a state file, a backup or a point of an archive. `writtenAt` maps a backup's instance to the one at
 * which its keys are written.
 */
export function readSurvivor(
  path: string,
  writtenAt: (instanceNumber: number) => number,
  search: Search,
): Found & Disposable {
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
  if (state === null || typeof state === "string") {
    try {
      const input = fileInput(path, "the backup", "Name a state file or a backup");
      return survivorFrom(readAs(input, "paxos", search), writtenAt, search);
    } catch (error) {
      if (!(error instanceof ConfigurationError)) throw error;
      if (typeof (state ??= asState()) === "string") {
        throw new ConfigurationError(`${path} is no state file (${state}), and no backup: ${error.message}`);
      }
    }
  }
  const damage = damageOf(state, search);
  if (damage === null) return { ...state, [Symbol.dispose]() {} };
  throw new ConfigurationError(
    `Cannot recover from ${path}: ${damage}. Use a complete copy from a stopped node, or a backup.`,
  );
}

/** The result owns the backup. */
function survivorFrom(backup: Backup, writtenAt: (instance: number) => number, search: Search): Found & Disposable {
  using owned = new DisposableStack();
  const { source, origin } = owned.use(backup);
  const work = origin.backup_machine ? owned.use(restoredWork(backup, { ...search, now: Date.now() })) : null;
  const contents = work ? { ...work, source, origin } : backup;
  const survivor = survivorOfBackup(contents, writtenAt(origin.instance ?? 0), search);
  const kept = owned.move();
  return { path: source, ...survivor, actions: work?.actions ?? [], [Symbol.dispose]: () => kept.dispose() };
}

/** Returns the survivor in a state file of any node, or how the file is damaged. */
function stateAt(path: string, { stateDir }: Search): Found | string {
  return unlessDamaged(path, () => {
    const found = readState(path);
    if (found === null) return "it does not exist";
    const { state, owner: { name, cluster } } = found;
    if (state.instanceNumber === 0) throw new StateDamage("foreign", "its node never received any data");
    // The file may have been renamed, linked or moved without its segments.
    const beside = [path, Deno.realPathSync(path)].map((at) => join(dirname(at), `${name}.json`));
    return survivorOf(path, state, [...beside, path, statePath(stateDir, cluster, name)]);
  });
}

/**
 * Returns the survivor for a state. Its segments are read from beside the first of `statePaths` that has a segment
 * directory.
 */
function survivorOf(path: string, state: NodeState, statePaths: readonly string[]): Found {
  const { log } = state;
  if (log === undefined) return { path, ...state };
  const home = statePaths.find((at) => exists(REAL_HOST, segmentDirectory(at, log.directory))) ?? statePaths[0]!;
  const store = new SegmentStore(home);
  return { path, ...state, segments: () => segmentNames(log).values().map((name) => store.read(log.directory, name)) };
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
