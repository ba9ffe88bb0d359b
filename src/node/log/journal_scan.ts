// Finds the records of a journal file, and tells a torn write from damage. The server and the simulator share this.
//
// The file is filled with tabs, durably, before records are written there, and at least one such block follows the last
// record. A disk writes each sector as a whole or not at all. So a record with a blank sector was never synced, and no
// message has revealed it: it is dropped. Any other mismatch may hide a vote, and is damage (S6 in safety.md).
import { StateDamage } from "../node_state.ts";
import { type Position, START } from "./files.ts";
import { checkedBody, type Codec, type Header, headerAt, headersFrom, NEWLINE, type ReadBytes } from "./frames.ts";

export const SECTOR_BYTES = 512;
/** JSON escapes tabs, so no value looks blank, and nor do the zeros of a failed disk. */
export const BLANK = 0x09;

export function isBlank(bytes: Uint8Array): boolean {
  return bytes.every((byte) => byte === BLANK);
}

/** A record, and the position after it. */
type Found = readonly [text: string, end: Position];

export class JournalScan {
  /** `name` names the file in errors. */
  constructor(
    private readonly name: string,
    private readonly read: ReadBytes,
    private readonly copies: number,
    private readonly codec: Codec,
  ) {}

  /** Passes on each record, and returns the position after the last. Throws `StateDamage`. */
  readAll(onRecord: (text: string) => void): Position {
    let position = START;
    for (let found; (found = this.next(position)) !== null; position = found[1]) onRecord(found[0]);
    return position;
  }

  /** Returns the record at a position; `null` at the end of the journal. Throws `StateDamage`. */
  next(position: Position): Found | null {
    const found = this.#find(position);
    if (found !== null || this.isEnd(position)) return found;
    // The reader may not hold the lock, and then a running node may have appended records during the search.
    const appended = this.#find(position);
    if (appended !== null) return appended;
    throw new StateDamage("damaged", `its journal ${this.name} is corrupt or cut off at byte ${position.offset}`);
  }

  /**
   * Returns the first intact copy. It is searched for, because its offset follows from a length that may be damaged.
   */
  #find({ offset, records, isDegraded }: Position): Found | null {
    const { read, codec, copies } = this;
    for (const header of headersFrom(read, offset, codec)) {
      const body = header.save === records ? checkedBody(read, header, codec) : null;
      if (body === null) continue;
      const text = codec.decode(body);
      for (let copy = 0; copies > 1 && copy < copies; copy++) {
        const other = headerAt(read, offset + copy * header.frameBytes, codec);
        isDegraded ||= other?.save !== records || checkedBody(read, other, codec) === null;
      }
      return [text, { offset: offset + copies * header.frameBytes, records: records + 1, isDegraded }];
    }
    return null;
  }

  /** Returns whether no record was completed at a position that has no intact one. */
  protected isEnd({ offset, records }: Position): boolean {
    const headers = [...headersFrom(this.read, offset, this.codec)];
    if (headers.some(({ save }) => save !== records)) return false;
    return this.#isBlankSector(offset) || headers.some((header) => this.#isTorn(offset, header));
  }

  #isTorn(offset: number, { start, frameBytes }: Header): boolean {
    // A damaged length could reach into the blank space after a complete frame, whose newline then comes too early.
    const frameEnd = start - start % SECTOR_BYTES + frameBytes;
    for (let at = start; at < frameEnd - 1; at += SECTOR_BYTES) {
      const bytes = this.read(at, Math.min(SECTOR_BYTES, frameEnd - 1 - at));
      if (bytes.length === 0 || bytes.includes(NEWLINE)) return false;
    }
    for (let at = offset; at < offset + this.copies * frameBytes; at += SECTOR_BYTES) {
      if (this.#isBlankSector(at)) return true;
    }
    return false;
  }

  #isBlankSector(offset: number): boolean {
    const sector = this.read(offset, SECTOR_BYTES);
    return sector.length === SECTOR_BYTES && isBlank(sector);
  }
}
