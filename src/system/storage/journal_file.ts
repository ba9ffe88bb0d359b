// Appends to a journal file. `journal_scan.ts` explains the blank space in it.
import { type Position, START } from "../../node/log/files.ts";
import { BLOCK_BYTES, encodeFrame, headerAt } from "../../node/log/frames.ts";
import { BLANK, isBlank, JournalScan } from "../../node/log/journal_scan.ts";
import { StateDamage } from "../../node/node_state.ts";
import { Scratch } from "../platform/bytes.ts";
import { FROM_END } from "../platform/file_system.ts";
import {
  cleanUp,
  exists,
  type Machine,
  type OpenedFile,
  openFile,
  readBlocks,
  reading,
  step,
  writeAt,
} from "./atomic_file.ts";
import { bufferedReader, CODEC } from "./codec.ts";
import { isDiskFull } from "./disk_space.ts";

/** The file grows by its own size, within these limits, so that most saves need no second sync. */
const GROWTH = { minBytes: 16 * BLOCK_BYTES, maxBytes: 256 * BLOCK_BYTES };
/** How much of the file one call of `looksIntact` reads. */
const SCRUB_BYTES = 262_144;

let blanks: Uint8Array | undefined;

/** Returns the content of a new journal. */
export function emptyJournal(): Uint8Array {
  return new Uint8Array(GROWTH.minBytes).fill(BLANK);
}

export class JournalFile {
  readonly #file: OpenedFile;
  readonly #scratch = new Scratch();
  readonly #allocate = (length: number): Uint8Array => this.#scratch.take(length);
  #offset: number;
  #records: number;
  /** Where the last record that this process has written begins. */
  #lastOffset: number | null = null;
  /** Up to here, the file is durably blank after its last record. */
  #size = 0;
  #scrubbed: Position = START;

  /** Opens the file, makes it durable up to `end`, and erases a torn record after that. Throws a `StateError`. */
  constructor(
    private readonly machine: Machine,
    readonly path: string,
    private readonly copies: number,
    end: Position,
  ) {
    const file = this.#file = openFile(machine, path, { read: true, write: true });
    this.#offset = end.offset;
    this.#records = end.records;
    try {
      const size = step("read", path, () => file.seekSync(0, FROM_END));
      const block = new Uint8Array(BLOCK_BYTES);
      for (this.#size = end.offset; this.#size + BLOCK_BYTES <= size; this.#size += BLOCK_BYTES) {
        if (!isBlank(step("read", path, () => readBlocks(file, this.#size, block)))) {
          this.#write(this.#size, block.fill(BLANK));
        }
      }
      // An earlier process may have been killed before its sync.
      this.#sync();
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /**
   * Returns the size of the record, once it is durable; `null` if the file was deleted or moved. Throws a `StateError`.
   */
  append(text: string): number | null {
    const bytes = encodeFrame(text, CODEC, { save: this.#records, copies: this.copies, allocate: this.#allocate });
    const needed = this.#offset + bytes.length + BLOCK_BYTES;
    if (needed > this.#size) this.#grow(needed, bytes.length);
    this.#write(this.#offset, bytes);
    this.#sync();
    if (!exists(this.machine, this.path)) return null;
    this.#lastOffset = this.#offset;
    this.#offset += bytes.length;
    this.#records++;
    return bytes.length;
  }

  /**
   * Linux caches a large write in large folios, and each later sync of a small record would write a whole one. So the
   * pieces have the size of the latest record.
   */
  #grow(needed: number, recordBytes: number): void {
    const piece = (blanks ??= new Uint8Array(GROWTH.maxBytes).fill(BLANK)).subarray(0, recordBytes);
    const wanted = needed + Math.min(Math.max(this.#size, GROWTH.minBytes), GROWTH.maxBytes);
    let size = this.#size;
    try {
      while (size < wanted) {
        const bytes = piece.subarray(0, wanted - size);
        this.#write(size, bytes);
        size += bytes.length;
      }
    } catch (error) {
      if (size < needed || !isDiskFull(error)) throw error;
    }
    this.#sync();
    this.#size = size;
  }

  /** Checks that the file at the path is still this one, and that a bounded part of it is intact. */
  looksIntact(): boolean {
    const check = (file: OpenedFile): boolean => {
      const read = bufferedReader(file, this.#scratch);
      if (file.seekSync(0, FROM_END) < this.#size) return false;
      if (this.#lastOffset !== null && headerAt(read, this.#lastOffset, CODEC)?.save !== this.#records - 1) {
        return false;
      }
      const scan = new JournalScan(this.path, read, this.copies, CODEC);
      let position = this.#scrubbed.records < this.#records ? this.#scrubbed : START;
      for (const end = position.offset + SCRUB_BYTES; position.offset < end && position.records < this.#records;) {
        const found = unlessDamaged(() => scan.next(position));
        if (found === null || found[1].isDegraded) return false;
        position = found[1];
      }
      this.#scrubbed = position;
      return true;
    };
    return reading(this.machine, this.path, check) ?? false;
  }

  /** Never throws, because every record is durable already. */
  close(): void {
    cleanUp(() => this.#file.close());
  }

  #write(offset: number, bytes: Uint8Array): void {
    step("write", this.path, () => writeAt(this.#file, offset, bytes));
  }

  #sync(): void {
    step("sync", this.path, () => this.#file.syncDataSync());
  }
}

function unlessDamaged<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof StateDamage) return null;
    throw error;
  }
}
