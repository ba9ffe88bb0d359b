import {
  absentAsNull,
  inheritOwner,
  type Machine,
  makeDirectory,
  type OpenedFile,
  step,
  syncDirectory,
  syncFile,
  temporaryPath,
  writeAll,
  writeAtomically,
} from "./atomic_file.ts";
import { StateError } from "../platform/errors.ts";
import { COPIES, pairOf } from "../node/state_copies.ts";
import { dirname, join } from "../platform/paths.ts";
import { encodeSlots, holds, newestText, SlotBuffer } from "./state_slots.ts";
import { quoted } from "../platform/shell.ts";

/** A file made by this process. Files from earlier runs are never overwritten in place. */
interface SlotFile {
  readonly file: OpenedFile;
  readonly slot: SlotBuffer;
  /** The unpadded length of each slot. */
  readonly used: number[];
  lastSave: number;
  /** Whether the other half still needs a copy of the last save. */
  copyDue: boolean;
}

export const REAL_HOST: Machine = { files: Deno, os: Deno.build.os };

/** Returns the path of a state file. Each cluster has a directory, and each node a file. */
export function statePath(stateDir: string, cluster: string, name: string): string {
  return join(stateDir, cluster, `${name}.json`);
}

/**
 * Loads and saves the state of one node. The lock file next to it, `<NODE>.lock`, is held while the node runs. It is never renamed or
 * deleted, because a lock belongs to the inode.
 *
 * The first save replaces the file atomically. Later saves overwrite a pair of slots in place.
 */
export class StateStore {
  #current: SlotFile | null = null;

  private constructor(readonly path: string, readonly machine: Machine, readonly lock: OpenedFile) {}

  /**
   * Creates the directory (mode 0700), takes the lock, and removes the temporary file of an interrupted save. Throws a `StateError` if
   * another process holds the lock or a step fails.
   */
  static open(path: string, machine: Machine = REAL_HOST): StateStore {
    makeDirectory(machine, dirname(path));
    const lockPath = path.replace(/json$/, "lock");
    const lock = step(
      "open",
      lockPath,
      () => machine.files.openSync(lockPath, { write: true, create: true, mode: 0o600 }),
    );
    try {
      inheritOwner(machine, lockPath);
      if (!step("lock", lockPath, () => lock.tryLockSync(true))) {
        throw new StateError(
          `This node is already running: another process holds ${lockPath}. ` +
            `Stop that process first; two processes with one node's state can break agreement.`,
        );
      }
      step("remove", temporaryPath(path), () => absentAsNull(() => machine.files.removeSync(temporaryPath(path))));
      return new StateStore(path, machine, lock);
    } catch (error) {
      lock.close();
      throw error;
    }
  }

  /** Returns the saved text; `null` if there is none. Throws a `StateError` if the file is damaged or cannot be read. */
  load(): string | null {
    const { path, machine } = this;
    const bytes = step("read", path, () => absentAsNull(() => machine.files.readFileSync(path)));
    if (bytes === null) return null;
    // An earlier process may have crashed before a sync. Make its data durable first.
    syncFile(machine, path);
    syncDirectory(machine, dirname(path));
    const newest = newestText(bytes);
    if ("text" in newest) return newest.text;
    throw new StateError(`The state file ${path} is damaged: ${newest.damage}. ${adviceFor(path)}`);
  }

  /** Saves the text durably. Call `copy` later. After a `StateError` the node must stop without sending anything. */
  save(text: string): void {
    const current = this.#current;
    // After a failed write the file is not used again.
    this.#current = null;
    if (current !== null && this.#overwrite(current, text)) {
      this.#current = current;
      return;
    }
    current?.file.close();
    const { path, machine } = this;
    const slots = encodeSlots(text);
    writeAtomically(machine, path, slots);
    const file = step("open", path, () => machine.files.openSync(path, { write: true }));
    const slotBytes = slots.length / COPIES;
    const used = Array<number>(COPIES).fill(slotBytes);
    const slot = new SlotBuffer(slotBytes);
    slot.fill(0, text);
    this.#current = { file, slot, used, lastSave: 0, copyDue: false };
  }

  /**
   * Mirrors the last save into the other half of the file, for rollbacks to older releases. They read only the first slot of each half,
   * and would load a stale state if the newer slot were corrupt.
   */
  copy(): void {
    const current = this.#current;
    if (!current?.copyDue) return;
    const { lastSave, used } = current;
    this.#write(current, pairOf(lastSave + 1)[0], used[pairOf(lastSave)[0]]!);
    current.copyDue = false;
  }

  /**
   * Throws a `StateError` if the file no longer holds what was saved last. This process still has the old file open, and would not notice
   * that it was deleted, unmounted or replaced.
   */
  verify(): void {
    const { path, machine } = this;
    if (this.#current === null) return;
    const bytes = step("read", path, () => absentAsNull(() => machine.files.readFileSync(path)));
    if (bytes === null) {
      throw new StateError(
        `The state file ${path} is gone: it was deleted, or its disk was unmounted. ` +
          "Make sure that the disk is there, and start the node again: if the file is lost, the other members readmit the node.",
      );
    }
    if (holds(bytes, this.#current.slot)) return;
    throw new StateError(
      `The state file ${path} was changed or replaced while the node was running. ${adviceFor(path)}`,
    );
  }

  /** Releases the lock. */
  close(): void {
    this.#current?.file.close();
    // Unlock explicitly: a child process between fork and exec shares the descriptor and would keep the lock.
    this.lock.unlockSync();
    this.lock.close();
  }

  #overwrite(current: SlotFile, text: string): boolean {
    const save = current.lastSave + 1;
    const used = current.slot.fill(save, text);
    if (used === null) return false;
    for (const index of pairOf(save)) this.#write(current, index, used);
    step("sync", this.path, () => current.file.syncDataSync());
    current.copyDue = true;
    current.lastSave = save;
    return true;
  }

  /** Writes only enough bytes to cover the slot's old and new content, skipping the padding. */
  #write({ file, slot, used }: SlotFile, index: number, length: number): void {
    const bytes = slot.bytes.subarray(0, Math.max(length, used[index]!));
    used[index] = length;
    step("write", this.path, () => {
      file.seekSync(index * slot.bytes.length, Deno.SeekMode.Start);
      writeAll(file, bytes);
    });
  }
}

/** Returns recovery instructions for an unusable state file. */
export function adviceFor(path: string): string {
  return `Move it away (mv -i ${quoted(path)} ${
    quoted(`${path}.damaged`)
  }) and start the node again: the other members readmit it. ` +
    `Never put an older copy in its place.`;
}
