import { readdirSync } from "node:fs";
import {
  cleanUp,
  exists,
  explained,
  inheritOwner,
  type Machine,
  makeDirectory,
  type OpenedFile,
  openFile,
  readIfExists,
  reading,
  removeIfExists,
  step,
  syncDirectory,
  syncFile,
  temporaryPath,
  writeAt,
  writeAtomically,
} from "./atomic_file.ts";
import { detailOf, ignoreErrors, StateError } from "../platform/errors.ts";
import type { NodeState, Owner } from "../../node/node_state.ts";
import { COPIES, pairOf } from "../../node/log/state_copies.ts";
import { dirname, join } from "../platform/paths.ts";
import { platform } from "../platform/platform.ts";
import { serverPlatform } from "../platform/server_platform.ts";
import { hasSave, mirrorSlot, SlotScrubber } from "./slot_scrubber.ts";
import { blankSlots, PAGE_BYTES, SpareFile, sparePath } from "./spare_file.ts";
import { type SlotWrite, StateLog } from "./state_log.ts";
import { newestSlot, newestText } from "./state_slots.ts";
import { quoted } from "../platform/shell.ts";
import { isDiskFull, releaseReserve } from "./disk_space.ts";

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
 * Loads and saves the state of one node. The lock file next to it, `<NODE>.lock`, is held while the node runs. It is
 * never renamed or deleted, because a lock belongs to the inode.
 *
 * The first save replaces the file atomically. Later saves write to a pair of slots in place, until the slots need
 * another size.
 */
export class StateStore {
  /** Set while the disk is nearly full: the file then grows only as far as it must. */
  savesSpace = false;
  /** Called when the reserve file was deleted because the disk is full. */
  reserveReleased: () => void = () => {};
  /** A file made by this process, unless the disk had no space for one. */
  #file: OpenedFile | null = null;
  /** What that file holds; `null` if it must not be written again, as after a failed write. */
  #content: StateLog | null = null;
  #lastSave = 0;
  #isDegraded = false;
  #scrubber = new SlotScrubber();
  /** The next file, if the slots are about to become too small. */
  #spare: SpareFile | null = null;

  private constructor(readonly path: string, readonly machine: Machine, readonly lock: OpenedFile) {}

  /**
   * Creates the directory (mode 0700), takes the lock, and removes the temporary files of an interrupted save. Throws a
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
      for (const remains of [temporaryPath(path), sparePath(path)]) {
        removeIfExists(machine, remains);
      }
      return new StateStore(path, machine, lock);
    } catch (error) {
      cleanUp(() => lock.close());
      throw error;
    }
  }

  /**
   * Returns the saved text; `null` if there is none. Throws a `StateError` if the file is damaged or cannot be read.
   */
  load(): string | null {
    const { path, machine } = this;
    const bytes = readIfExists(machine, path);
    if (bytes === null) return null;
    // An earlier process may have crashed before a sync. Make its data durable first.
    syncFile(machine, path);
    syncDirectory(machine, dirname(path));
    const newest = newestText(bytes);
    if ("damage" in newest) throw damageError(path, newest.damage);
    if (newest.loneSlot !== undefined) mirrorSlot(machine, path, bytes, newest.loneSlot);
    return newest.text;
  }

  /** Saves the state durably. After a `StateError` the node must stop without sending anything. */
  saveState(state: NodeState, owner: Owner): void {
    const log = this.#content;
    this.#content = null;
    // Appending would not repair a corrupt copy.
    const canAppend = log !== null && !this.#isDegraded && !this.#spare?.isReady;
    const writes = canAppend ? log.next(this.#lastSave + 1, state) : null;
    if (!canAppend || writes === null) return this.#restartLog(state, owner);
    this.#append(log, writes);
    if (log.wantedSlotBytes > log.slotBytes && !this.#spare?.isUnderWay && !this.savesSpace) {
      this.#spare = new SpareFile(this.machine, this.path, log.wantedSlotBytes);
    }
    log.wantedSlotBytes = 0;
  }

  #restartLog(state: NodeState, owner: Owner): void {
    const spare = this.#spare;
    const { log, start } = StateLog.create(state, owner, spare?.isReady ? spare.slotBytes : 0, this.savesSpace);
    if (spare?.isReady && spare.slotBytes === log.slotBytes) return this.#replace(log, () => spare.install(start));
    if (spare !== null && spare.slotBytes <= log.slotBytes) spare.discard();
    const bytes = blankSlots(log.slotBytes, start);
    try {
      this.#replace(log, () => writeAtomically(this.machine, this.path, bytes, PAGE_BYTES));
    } catch (error) {
      if (!this.#mayRetry(error)) throw error;
      spare?.discard();
      if (this.#reuseFile(state, owner)) return;
      if (this.savesSpace && !releaseReserve(this.machine, this.path, this.reserveReleased)) throw error;
      this.savesSpace = true;
      this.#restartLog(state, owner);
    }
  }

  /**
   * Retry only if the temporary file could not be written. After a failure past the rename, it is unknown which file is
   * durable.
   */
  #mayRetry(error: unknown): boolean {
    const detail = detailOf(error);
    return isDiskFull(error) && detail?.code === "file_operation" && detail.path === temporaryPath(this.path);
  }

  /**
   * Saves to both pairs of the existing file in turn, which takes no space. Returns `false` if the state does not fit.
   */
  #reuseFile(state: NodeState, owner: Owner): boolean {
    const bytes = readIfExists(this.machine, this.path) ?? new Uint8Array();
    const newest = newestSlot(bytes);
    const { log } = StateLog.create(state, owner, bytes.length / COPIES);
    if ("damage" in newest || COPIES * log.slotBytes !== bytes.length) return false;
    this.#replace(log, () => {});
    this.#lastSave = newest.save;
    for (const save of [newest.save + 1, newest.save + 2]) this.#append(log, log.takeOver(save, state));
    return true;
  }

  #append(log: StateLog, writes: readonly SlotWrite[]): void {
    this.#content = null;
    const file = this.#file!;
    let verb = "write";
    try {
      for (const index of pairOf(++this.#lastSave)) {
        for (const { offset, bytes } of writes) writeAt(file, index * log.slotBytes + offset, bytes);
      }
      verb = "sync";
      file.syncDataSync();
    } catch (error) {
      throw explained(verb, this.path, error);
    }
    this.#content = log;
  }

  /**
   * Throws a `StateError` if the file no longer holds what was saved last. This process still has the old file open,
   * and would not notice that it was deleted, unmounted or replaced. It is read whole only if a bounded check finds
   * something wrong.
   */
  verify(): void {
    const { path, machine } = this;
    const content = this.#content;
    if (content === null) return;
    const isAsKnown = (file: OpenedFile) =>
      this.#isDegraded ? hasSave(file, content, this.#lastSave) : this.#scrubber.looksIntact(file, content);
    if (reading(machine, path, isAsKnown)) return;
    const bytes = readIfExists(machine, path);
    if (bytes === null) {
      throw new StateError(
        `The state file ${path} is gone: it was deleted, or its disk was unmounted. ` +
          "Make sure that the disk is there, and start the node again: if the file is lost, the other members readmit the node.",
      );
    }
    const newest = newestSlot(bytes);
    if ("damage" in newest || newest.line !== content.pairs[this.#lastSave % 2]!.trailer) {
      throw new StateError(
        `The state file ${path} was changed or replaced while the node was running. ${adviceFor(path)}`,
      );
    }
    // Whatever the bounded check has found, the next save repairs it.
    this.#isDegraded = true;
  }

  /** Resolves once no larger file is being prepared. */
  async idle(): Promise<void> {
    await this.#spare?.finished;
  }

  /** Releases the lock. Never throws, because every save is durable already. */
  close(): void {
    this.#spare?.discard();
    // Unlock explicitly: a child process between fork and exec shares the descriptor and would keep the lock.
    cleanUp(() => this.#file?.close(), () => this.lock.unlockSync(), () => this.lock.close());
  }

  #replace(content: StateLog, create: () => void): void {
    const { path, machine } = this;
    // Closing first frees the one descriptor that the next steps need, even if clients hold all others.
    this.#file?.close();
    this.#file = null;
    create();
    this.#file = openFile(machine, path, { write: true });
    this.#content = content;
    this.#lastSave = 0;
    this.#scrubber = new SlotScrubber();
    this.#isDegraded = false;
  }
}

export function damageError(path: string, damage: string): StateError {
  return new StateError(`The state file ${path} is damaged: ${damage}. ${adviceFor(path)}`);
}

/** Returns recovery instructions for an unusable state file. */
export function adviceFor(path: string): string {
  const damaged = quoted(`${path}.damaged`);
  return `Move it away (mv -i ${quoted(path)} ${damaged}) and start the node again: the other members readmit it. ` +
    `Its keys stay in a .log directory beside it, if it has one, which paxos doctor then lists for deletion. ` +
    `Never put an older copy in its place.`;
}

/** Returns an unused name for a state file that a recovery sets aside. */
export function nameBeforeRecovery(path: string, machine: Machine = REAL_HOST): string {
  let count = 1;
  while (exists(machine, `${path}.before-recovery-${count}`)) count++;
  return `${path}.before-recovery-${count}`;
}
