import { Buffer } from "node:buffer";
import { linkSync, readdirSync } from "node:fs";
import {
  cleanUp,
  exists,
  inheritOwner,
  type Machine,
  makeDirectory,
  type OpenedFile,
  openFile,
  readAllBlocks,
  removeIfExists,
  step,
  syncDirectory,
  syncFile,
  temporaryPath,
  writeAtomically,
} from "./atomic_file.ts";
import { ignoreErrors, StateError } from "../platform/errors.ts";
import { encodeState, type NodeState, type Owner, STATE_FORMAT } from "../../node/node_state.ts";
import { BLOCK_BYTES, encodeFrame, firstIntactCopy, readerOf } from "../../node/log/frames.ts";
import { dirname, join } from "../platform/paths.ts";
import { platform } from "../platform/platform.ts";
import { serverPlatform } from "../platform/server_platform.ts";
import { quoted } from "../platform/shell.ts";
import { CODEC } from "./codec.ts";

export const REAL_HOST: Machine = { files: serverPlatform.files, os: platform.os };

/** Returns the path of a state file. Each cluster has a directory, and each node a file. */
export function statePath(stateDir: string, cluster: string, name: string): string {
  return join(stateDir, cluster, `${name}.json`);
}

/** Returns the clusters that have a node's state file and lock file in this directory. */
export function clustersIn(stateDir: string): string[] {
  const namesIn = (path: string): string[] => ignoreErrors(() => readdirSync(path)) ?? [];
  return namesIn(stateDir).filter((cluster) => {
    const names = namesIn(join(stateDir, cluster));
    return names.some((name) => name.endsWith(".lock") && names.includes(name.replace(/lock$/, "json")));
  });
}

/**
 * Returns the content of a state file, which has two copies of its text. Their size is a power of two, so that earlier
 * releases find the number of the format, and do not advise moving a damaged file away. Later formats must keep that.
 */
export function encodeStateFile(text: string): Uint8Array {
  const round = (bytes: number): number => Math.max(2 ** Math.ceil(Math.log2(bytes)), BLOCK_BYTES);
  return encodeFrame(text, CODEC, { copies: 2, round });
}

/** Returns the text of the first intact copy in a state file; `null` if there is none. */
export function decodeStateFile(bytes: Uint8Array): string | null {
  return firstIntactCopy(readerOf(bytes), CODEC);
}

/**
 * The state file of one node. The lock file next to it, `<NODE>.lock`, is held while the node runs. It is never renamed
 * or deleted, because a lock belongs to the inode.
 */
export class StateStore {
  /** The file as it was last read or written: its checksum, that of its text, and whether its copies are equal. */
  #known: { readonly checksum: number; readonly text: number | null; readonly isIntact: boolean } | null = null;

  private constructor(readonly path: string, readonly machine: Machine, readonly lock: OpenedFile) {}

  /**
   * Creates the directory (mode 0700), takes the lock, and removes the temporary file of an interrupted save. Throws a
   * `StateError` if another process holds the lock or a step fails.
   */
  static open(path: string, machine: Machine = REAL_HOST): StateStore {
    makeDirectory(machine, dirname(path));
    const lockPath = path.replace(/json$/, "lock");
    const lock = openFile(machine, lockPath, { write: true, create: true, mode: 0o600 });
    try {
      inheritOwner(machine, lockPath);
      if (!step("lock", lockPath, () => lock.tryLockSync(true))) {
        throw new StateError(
          `This node is already running: another process holds ${lockPath}. ` +
            `Stop that process first; two processes with one node's state can break agreement.`,
        );
      }
      removeIfExists(machine, temporaryPath(path));
      return new StateStore(path, machine, lock);
    } catch (error) {
      cleanUp(() => lock.close());
      throw error;
    }
  }

  /** Returns the content of the file; `null` if there is none. Throws a `StateError` if it cannot be read. */
  load(): Uint8Array | null {
    const { path, machine } = this;
    const bytes = readAllBlocks(machine, path);
    if (bytes === null) return null;
    // An earlier process may have crashed before a sync. Make its data durable first.
    syncFile(machine, path);
    syncDirectory(machine, dirname(path));
    this.#remember(bytes);
    return bytes;
  }

  /** Replaces the file atomically and durably. After a `StateError` the node must stop without sending anything. */
  saveState(state: NodeState, owner: Owner): void {
    const bytes = encodeStateFile(encodeState(state, owner));
    this.#known = null;
    writeAtomically(this.machine, this.path, bytes);
    this.#remember(bytes);
  }

  #remember(bytes: Uint8Array): void {
    const half = bytes.length / 2;
    // The halves of an earlier format differ.
    const isIntact = Buffer.compare(bytes.subarray(0, half), bytes.subarray(half)) === 0 ||
      !decodeStateFile(bytes)?.startsWith(`{"format":${STATE_FORMAT},`);
    this.#known = { checksum: CODEC.checksum(bytes, 0), text: textChecksumOf(bytes), isIntact };
  }

  /**
   * Returns whether the file is undamaged. Throws a `StateError` if it was deleted, unmounted or replaced, because the
   * node's saves would then be lost.
   */
  looksIntact(): boolean {
    const { path, machine } = this;
    const known = this.#known;
    if (known === null) return true;
    const bytes = readAllBlocks(machine, path);
    if (bytes === null) {
      throw new StateError(
        `The state file ${path} is gone: it was deleted, or its disk was unmounted. ` +
          "Make sure that the disk is there, and start the node again. If the file is lost, the other members readmit " +
          "the node; if it has no peers, use paxos recover with a backup instead.",
      );
    }
    if (CODEC.checksum(bytes, 0) === known.checksum) return known.isIntact;
    if ([null, known.text].includes(textChecksumOf(bytes))) return false;
    throw new StateError(`The state file ${path} was replaced while the node was running. ${adviceFor(path)}`);
  }

  /** Releases the lock. Never throws, because every save is durable already. */
  close(): void {
    // Unlock explicitly: a child process between fork and exec shares the descriptor and would keep the lock.
    cleanUp(() => this.lock.unlockSync(), () => this.lock.close());
  }
}

function textChecksumOf(file: Uint8Array): number | null {
  const text = decodeStateFile(file);
  return text === null ? null : CODEC.checksum(text, 0);
}

export function damageError(path: string, damage: string): StateError {
  return new StateError(`The state file ${path} is damaged: ${damage}. ${adviceFor(path)}`);
}

/** Returns recovery instructions for an unusable state file. */
export function adviceFor(path: string): string {
  const damaged = quoted(`${path}.damaged`);
  return `If other members have the data, move it away (mv -i ${quoted(path)} ${damaged}) and start the node again: ` +
    `they readmit it. Otherwise use paxos recover with a backup. ` +
    `Its keys stay in a .log directory beside it, which paxos doctor then lists for deletion. ` +
    `Never put an older copy in its place.`;
}

/** Returns an unused name for a state file that is set aside. */
export function nameToSetAside(path: string, why: "before-recovery" | "damaged", machine: Machine = REAL_HOST): string {
  let count = 1;
  while (exists(machine, `${path}.${why}-${count}`)) count++;
  return `${path}.${why}-${count}`;
}

/**
 * Sets a copy of a state file aside, and returns its path. After a rename, a crash could leave the node without one.
 */
export function copyAside({ path, machine }: StateStore, why: Parameters<typeof nameToSetAside>[1]): string {
  const copy = nameToSetAside(path, why, machine);
  // An interrupted attempt may have left it.
  removeIfExists(machine, temporaryPath(copy));
  linkOrCopy(machine, path, copy);
  syncDirectory(machine, dirname(copy));
  return copy;
}

/**
 * Keeps a file that is never changed in place. A hard link takes no space, and also keeps the blocks that the disk
 * cannot read at the moment. Not every file system has links.
 */
export function linkOrCopy(machine: Machine, source: string, target: string): void {
  ignoreErrors(() => linkSync(source, target));
  const bytes = exists(machine, target) ? null : readAllBlocks(machine, source);
  if (bytes !== null) writeAtomically(machine, target, bytes);
}
