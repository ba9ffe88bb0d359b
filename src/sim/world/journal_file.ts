// A journal on a simulated disk. It has the bytes of a real one, and is read by the same code.
import type { Random } from "../../machine/define/random.ts";
import type { Position } from "../../node/log/files.ts";
import { BLOCK_BYTES, type Codec, encodeFrame, headerAt, readerOf } from "../../node/log/frames.ts";
import { BLANK, type JournalScan, SECTOR_BYTES } from "../../node/log/journal_scan.ts";

const NOT_ASCII = /[\x80-\uffff]/g;

/** Records are stored as ASCII, and any checksum will do that detects a changed byte. */
const CODEC: Codec = {
  byteLength: (text) => text.length,
  encodeInto(text, bytes) {
    for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  },
  decode(bytes) {
    let text = "";
    for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
      text += Reflect.apply(String.fromCharCode, null, bytes.subarray(at, at + BLOCK_BYTES));
    }
    return text;
  },
  checksum(data, sum) {
    for (let at = 0; at < data.length; at++) {
      sum = Math.imul(sum, 31) + (typeof data === "string" ? data.charCodeAt(at) : data[at]!) >>> 0;
    }
    return sum;
  },
};

/** The ways in which a disk damages a copy of a record. */
const DAMAGES = ["bit", "sector", "block"] as const;

/** @internal */
export class SimJournalFile {
  /** The total length of the records. */
  textBytes = 0;
  /** A record is encoded only when it is needed, because most are never read. */
  #records: (string | Uint8Array)[] = [];
  /** The remains of a write that a power cut has torn. */
  #torn: Uint8Array = new Uint8Array();
  /** The records that have lost a copy. */
  readonly #spoiled = new Set<number>();
  #isCutOff = false;

  constructor(readonly copies: number) {}

  get length(): number {
    return this.#records.length;
  }

  append(text: string): void {
    this.#records.push(text);
    this.textBytes += this.copies * text.length;
  }

  /** Writes some sectors of a record. If it `survives`, those of its first copy are among them. */
  tear(text: string, random: Random, survives: boolean): void {
    const bytes = this.#encode(text, this.length);
    const frameBytes = bytes.length / this.copies;
    const luck = random.unit();
    const lose = (sector: number) => bytes.fill(BLANK, sector * SECTOR_BYTES, (sector + 1) * SECTOR_BYTES);
    const sectors = frameBytes / SECTOR_BYTES;
    for (let sector = survives ? sectors : 0; sector < this.copies * sectors; sector++) {
      if (!random.chance(luck)) lose(sector);
    }
    if (survives) {
      this.#spoiled.add(this.length);
      this.#records.push(bytes);
      return;
    }
    for (let copy = 0; copy < this.copies; copy++) {
      lose(copy * sectors + random.below(Math.ceil(text.length / SECTOR_BYTES)));
    }
    this.#torn = bytes;
  }

  /** Erases what follows a position. */
  truncate({ records }: Position): void {
    this.#records.length = records;
    this.#torn = new Uint8Array();
    this.#isCutOff = false;
  }

  /** Damages one copy of a record, unless it has lost one already. */
  spoil(record: number, random: Random): boolean {
    if (this.#spoiled.has(record)) return false;
    this.#spoiled.add(record);
    this.#damage(record, random.below(this.copies), random);
    return true;
  }

  /** Damages all copies of a record, or cuts the file off before it. */
  rot(record: number, random: Random): void {
    this.#isCutOff = random.chance(0.2);
    if (this.#isCutOff) this.#records.length = record;
    else for (let copy = 0; copy < this.copies; copy++) this.#damage(record, copy, random);
  }

  #damage(record: number, copy: number, random: Random): void {
    const bytes = this.#bytesOf(record);
    const start = copy * bytes.length / this.copies;
    const header = headerAt(readerOf(bytes), start, CODEC);
    const at = start + random.below(header === null ? 1 : header.start + header.length - start);
    const sector = at - at % SECTOR_BYTES;
    const damage = random.pick(DAMAGES);
    if (damage === "bit") bytes[at]! ^= 1 << random.below(8);
    else if (damage === "sector") bytes.fill(0, sector, sector + SECTOR_BYTES);
    else bytes.fill(0, start, start + BLOCK_BYTES);
  }

  scan(Scan: typeof JournalScan, name: string): JournalScan {
    const parts = this.#records.map((_, record) => this.#bytesOf(record));
    if (!this.#isCutOff) parts.push(this.#torn, new Uint8Array(BLOCK_BYTES).fill(BLANK));
    const file = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
    parts.reduce((offset, part) => (file.set(part, offset), offset + part.length), 0);
    return new Scan(name, readerOf(file), this.copies, CODEC);
  }

  #bytesOf(record: number): Uint8Array {
    const stored = this.#records[record]!;
    return typeof stored === "string" ? this.#records[record] = this.#encode(stored, record) : stored;
  }

  #encode(text: string, save: number): Uint8Array {
    const ascii = text.replace(NOT_ASCII, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
    return encodeFrame(ascii, CODEC, { save, copies: this.copies });
  }
}
