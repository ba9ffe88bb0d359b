// Inspects a local node through the operating system: its port, lock, process, state file and segments.
import type { Notice } from "../../client/diagnosis/findings.ts";
import { formatBytes } from "../../common/byte_sizes.ts";
import { type LogState, segmentNames } from "../../node/log/files.ts";
import { StateDamage } from "../../node/node_state.ts";
import { ignoreErrors, osCode, osReason } from "../../system/platform/errors.ts";
import { dirname, join } from "../../system/platform/paths.ts";
import { serverPlatform } from "../../system/platform/server_platform.ts";
import { cleanUp, exists } from "../../system/storage/atomic_file.ts";
import {
  AT_FORMAT_1_PATH,
  conversionAdvice,
  findStateFile,
  whyConversionIsNeeded,
} from "../../system/storage/legacy/border.ts";
import { readLatestState, readStoredFile } from "../../system/storage/legacy/stored_file.ts";
import { ReplacementMarker } from "../../system/storage/replacement_marker.ts";
import { largeStoreOf } from "../../system/storage/saved_state.ts";
import { LogDirectories, MissingDirectory } from "../../system/storage/log_directory.ts";
import { REAL_HOST, statePath } from "../../system/storage/state_store.ts";
import { quoted } from "../shared/self.ts";

interface InspectionTarget {
  readonly name: string;
  readonly cluster: string;
  readonly address: Deno.NetAddr;
  readonly stateDir: string;
}

export interface Inspection {
  /** `elsewhere`: the address belongs to another host. */
  readonly port: "free" | "in use" | "elsewhere";
  /** Whether a process holds the node's lock file. */
  readonly isLocked: boolean;
  /** The lock holder, if the operating system reports it. */
  readonly process: { readonly pid: number; readonly isStopped: boolean } | null;
  readonly state: "usable" | "none" | "damaged" | "foreign" | "newer" | "unconverted" | "unreadable";
  readonly why: string | null;
  /** What to do with a state that is `unconverted`, or lacks its directory. */
  readonly advice?: string;
  /** Whether the state file was written with master leases enabled. */
  readonly hasLease: boolean;
  /** Whether the state directory has no trace of the node, not even a lock file. */
  readonly isNew?: boolean;
  /** The log directories that have data, although there is no state file. */
  readonly strandedData?: readonly string[];
  /** The number of segments that exist, but were not verified for lack of time. */
  readonly unreadSegments?: number;
  /** Present if the node refuses to start, because a recovery has replaced its cluster. */
  readonly replacement?: { readonly reason: string; readonly advice: string };
  /** The large store that a process without its port may still be loading. */
  readonly loading?: string | null;
}

/** Read-only: never changes the node's files. */
export function inspectNode({ name, cluster, address, stateDir }: InspectionTarget): Inspection {
  const port = probePort(address);
  if (port === "elsewhere") return { port, isLocked: false, process: null, state: "none", why: null, hasLease: false };
  const path = statePath(stateDir, cluster, name);
  const lockPath = path.replace(/json$/, "lock");
  const isLocked = probeLock(lockPath);
  const process = isLocked ? processOf(lockPath) : null;
  const state = isLocked
    ? { state: "usable", why: null, hasLease: false } as const
    : inspectState(stateDir, { name, cluster });
  const isNew = state.state === "none" && !exists(REAL_HOST, lockPath);
  const loading = isLocked && port === "free"
    ? largeStoreOf(ignoreErrors(() => readStoredFile(path))?.state.snapshot)
    : null;
  return { port, isLocked, process, isNew, loading, ...state };
}

function nearestExistingDirectory(path: string): string {
  for (let at = path;; at = dirname(at)) {
    try {
      if (Deno.statSync(at).isDirectory || dirname(at) === at) return at;
    } catch (error) {
      if (error instanceof Deno.errors.NotCapable || dirname(at) === at) return at;
    }
  }
}

/** Tries to write to the directory. Returns the error, or `null` on success. */
export function probeWrite(directory: string): { readonly code: string | null; readonly reason: string } | null {
  const path = join(nearestExistingDirectory(directory), `.probe-${crypto.randomUUID()}`);
  try {
    // Write as much as a large state file takes.
    Deno.writeFileSync(path, new Uint8Array(128 * 1024), { createNew: true, mode: 0o600 });
    return null;
  } catch (error) {
    return { code: osCode(error), reason: osReason(error) };
  } finally {
    // The file may not have been created.
    cleanUp(() => Deno.removeSync(path));
  }
}

function probePort(address: Deno.NetAddr): Inspection["port"] {
  try {
    Deno.listenDatagram({ ...address, transport: "udp" }).close();
    return "free";
  } catch (error) {
    if (error instanceof Deno.errors.AddrInUse) return "in use";
    if (error instanceof Deno.errors.AddrNotAvailable) return "elsewhere";
    throw error;
  }
}

function probeLock(path: string): boolean {
  try {
    using file = Deno.openSync(path, { read: true });
    const isFree = file.tryLockSync(true);
    if (isFree) file.unlockSync();
    return !isFree;
  } catch {
    // The file does not exist, or belongs to another user.
    return false;
  }
}

/**
 * Returns the process that holds the lock file, and whether it is suspended. Works only on Linux, where /proc/locks
 * lists the holder.
 */
function processOf(lockPath: string): Inspection["process"] {
  if (Deno.build.os !== "linux") return null;
  const inode = Deno.statSync(lockPath).ino;
  const locks = serverPlatform.readKernelFiles(["/proc/locks"]);
  const pid = Number(new RegExp(`FLOCK +\\S+ +\\S+ +(\\d+) +\\S+:${inode} `).exec(locks)?.[1] ?? 0);
  if (pid === 0) return null;
  const state = /\) (\S)/.exec(serverPlatform.readKernelFiles([`/proc/${pid}/stat`]))?.[1];
  return { pid, isStopped: state === "T" };
}

function inspectState(
  stateDir: string,
  owner: { name: string; cluster: string },
): Pick<Inspection, "state" | "why" | "advice" | "hasLease" | "unreadSegments" | "replacement" | "strandedData"> {
  const unusable = (state: Inspection["state"], why: string | null) => ({ state, why, hasLease: false });
  try {
    const path = findStateFile(stateDir, owner);
    const state = readLatestState(path, owner);
    if (state === null) return { ...unusable("none", null), strandedData: new LogDirectories(path).usedDirectories() };
    const { leaseWindowMs, log, memory } = state;
    const isAtUsualPath = path === statePath(stateDir, owner.cluster, owner.name);
    const why = isAtUsualPath ? whyConversionIsNeeded(state, new LogDirectories(path)) : AT_FORMAT_1_PATH;
    if (why !== null) return { ...unusable("unconverted", why), advice: conversionAdvice(path, owner.name) };
    const unreadSegments = log ? checkSegments(path, log) : 0;
    const marker = new ReplacementMarker({ path, machine: REAL_HOST }, memory);
    const reason = marker.read();
    const replaced = reason !== null && { replacement: { reason, advice: marker.advice } };
    return { state: "usable", why: null, hasLease: leaseWindowMs > 0, unreadSegments, ...replaced };
  } catch (error) {
    if (!(error instanceof StateDamage)) return unusable("unreadable", osReason(error));
    const advice = error instanceof MissingDirectory && { advice: "put the directory beside the state file" };
    return { ...unusable(error.kind, error.message), ...advice };
  }
}

/** How long one node's segments are read. `doctor` must end soon, however large the store is. */
const READ_MS = 400;

/**
 * Looks for every segment, and verifies as many as time allows. Returns how many were not read. Throws `StateDamage`.
 */
export function checkSegments(statePath: string, log: LogState, readMs: number = READ_MS): number {
  const store = new LogDirectories(statePath);
  const untilMs = performance.now() + readMs;
  let unread = 0;
  for (const name of segmentNames(log)) {
    // Once the time is up, only check that a segment exists. A missing one is still read, to throw the error that a
    // start would.
    if (performance.now() >= untilMs && exists(REAL_HOST, store.pathOf(log.directory, name))) unread++;
    else store.read(log.directory, name);
  }
  return unread;
}

/** Reports the node's segment directories that its state file does not name. */
export function leftoversOf(name: string, statePath: string, isRunning: boolean): Notice[] {
  try {
    const state = readStoredFile(statePath)?.state;
    // Until its first log is saved, a running node may fill a directory that the file does not name yet.
    // If the file is missing, it may yet be put back.
    if (state === undefined || (isRunning && state.log === undefined)) return [];
    return new LogDirectories(statePath).usedDirectories(state.log?.directory ?? state.memory).map((path) => {
      const text = `${path} (${formatBytes(sizeOf(path))}) holds the keys of an earlier state file of node ${name}`;
      const next = `unless you still want to recover from that file, delete it: rm -r ${quoted(path)}`;
      return { kind: "unused_segments", node: name, text, next };
    });
  } catch {
    // Without a readable state file, nobody can tell which directory is in use.
    return [];
  }
}

function sizeOf(directory: string): number {
  const sizes = [...Deno.readDirSync(directory)].map(({ name }) => Deno.lstatSync(join(directory, name)).size);
  return sizes.reduce((sum, size) => sum + size, 0);
}
