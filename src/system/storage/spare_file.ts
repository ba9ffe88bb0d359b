// Blank state files. Writing one takes tens of milliseconds, so a growing node prepares it in the background.
import { COPIES } from "../../node/log/state_copies.ts";
import { dirname } from "../platform/paths.ts";
import type { OpenedFile } from "../platform/file_system.ts";
import { cleanUp, closing, inheritOwner, type Machine, step, syncDirectory, writeAll, writeAt } from "./atomic_file.ts";

/**
 * Linux caches a large write in large folios, and each later append would dirty a whole one. So a log is created page
 * by page.
 */
export const PAGE_BYTES = 4096;
/** How many bytes are written between two turns of the event loop. */
const STEP_BYTES = 1 << 20;
const SPACE = 0x20;
const NEWLINE = 0x0a;

export function sparePath(path: string): string {
  return `${path}.next`;
}

/** Returns a file whose slots all have this start, and then spaces up to a newline. */
export function blankSlots(slotBytes: number, start: Uint8Array): Uint8Array {
  const file = new Uint8Array(COPIES * slotBytes).fill(SPACE);
  for (let at = 0; at < file.length; at += slotBytes) {
    file.set(start, at);
    file[at + slotBytes - 1] = NEWLINE;
  }
  return file;
}

/**
 * A blank file that can replace the state file. If it cannot be made, a later save creates the file itself and reports
 * the error.
 */
export class SpareFile {
  /** Resolves once the file is ready or discarded. */
  readonly finished: Promise<void>;
  #file: OpenedFile | null = null;
  #isBlank = false;

  constructor(private readonly machine: Machine, private readonly statePath: string, readonly slotBytes: number) {
    this.finished = this.#fill().catch(() => this.discard());
  }

  /** Whether it has been neither installed nor discarded. */
  get isUnderWay(): boolean {
    return this.#file !== null;
  }

  get isReady(): boolean {
    return this.#isBlank && this.isUnderWay;
  }

  /** Writes the start of each slot, and replaces the state file durably. Throws a `StateError`. */
  install(start: Uint8Array): void {
    const { machine, statePath } = this;
    const file = this.#file!;
    const path = sparePath(statePath);
    this.#file = null;
    closing(file, () => {
      for (let slot = 0; slot < COPIES; slot++) step("write", path, () => writeAt(file, slot * this.slotBytes, start));
      step("sync", path, () => file.syncSync());
    });
    step("replace", statePath, () => machine.files.renameSync(path, statePath));
    syncDirectory(machine, dirname(statePath));
  }

  discard(): void {
    const file = this.#file;
    if (file === null) return;
    this.#file = null;
    cleanUp(() => file.close(), () => this.machine.files.removeSync(sparePath(this.statePath)));
  }

  async #fill(): Promise<void> {
    const { machine, slotBytes } = this;
    const path = sparePath(this.statePath);
    const file = this.#file = machine.files.openSync(path, { write: true, createNew: true, mode: 0o600 });
    inheritOwner(machine, path);
    const page = new Uint8Array(PAGE_BYTES).fill(SPACE);
    // The save that has asked for the file sends its messages first.
    await null;
    for (let end = PAGE_BYTES; end <= COPIES * slotBytes && this.#file !== null; end += PAGE_BYTES) {
      page[PAGE_BYTES - 1] = end % slotBytes === 0 ? NEWLINE : SPACE;
      writeAll(file, page);
      if (end % STEP_BYTES === 0) await (file.sync ? file.sync() : file.syncSync());
    }
    this.#isBlank = true;
  }
}
