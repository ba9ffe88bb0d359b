// The state file's layout: four slots of equal size, each holding a complete state. This module does no I/O.
//
// A slot is a header line, `{"save":NUMBER,"bytes":LENGTH,"checksum":"..."}`, the state as JSON, padding spaces and a
// newline. In formats 4 and 5, the header covers only a stub, which makes 0.1 and 0.2 report a newer format instead of
// damage. The stub is followed by a checkpoint, one patch per line, and a trailer that has the shape of a header and
// covers everything before it. `state_copies.ts` decides which slots a save overwrites and which one recovery uses.
//
// Release 0.1 writes two slots and reads only the first slot of each half, so the layouts are compatible in both
// directions.
import * as zlib from "node:zlib";
import { COPIES, newestSave } from "../../node/replica/state_copies.ts";
import { applyPatch, type Patch } from "./json_patch.ts";
import { fromJson } from "../../node/state/json.ts";

/** The size of the smallest slot, in bytes. It doubles when needed. */
export const SMALLEST_SLOT_BYTES = 4096;

const SPACE = 0x20;
const NEWLINE = 0x0a;
const TAB = 0x09;
/**
 * The tab marks a slot as one of four. Otherwise half of a format 2 file would pass for a whole file with two slots.
 */
const SLOT_END = [TAB, NEWLINE];
const LOG_STUB = /^\{"format":4,"slotBytes":(\d+)\}$/;
const TRAILER_INITIAL = "save".charCodeAt(0);
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
const encoder = new TextEncoder();
export const MAX_HEADER_BYTES = 80;
const HEADER = /^\{"save":(\d{1,16}),"bytes":(\d{1,9}),"checksum":"[0-9a-f]{8}"\}/;

/**
 * Encodes slots of one size into a reused buffer. Only formats 2 and 3 (protocol versions 1 and 2) write whole slots.
 */
export class SlotBuffer {
  readonly bytes: Uint8Array;
  /** The first line of that slot. */
  header = "";
  /** The buffer, with extra space for the header. */
  readonly #buffer: Uint8Array;
  #used = 0;

  constructor(slotBytes: number) {
    this.#buffer = new Uint8Array(slotBytes + MAX_HEADER_BYTES).fill(SPACE);
    this.bytes = this.#buffer.subarray(0, slotBytes);
  }

  /** Encodes a save. Returns its unpadded length; `null` if it does not fit. */
  fill(save: number, text: string): number | null {
    // The header contains the length of the text, so the text is encoded first and then moved.
    const { read, written } = encoder.encodeInto(text, this.#buffer.subarray(MAX_HEADER_BYTES));
    this.header = headerOf(save, this.#buffer.subarray(MAX_HEADER_BYTES, MAX_HEADER_BYTES + written));
    const header = `${this.header}\n`;
    const used = header.length + written;
    const fits = read === text.length && used <= this.bytes.length - SLOT_END.length;
    if (fits) {
      this.#buffer.copyWithin(header.length, MAX_HEADER_BYTES, MAX_HEADER_BYTES + written);
      encoder.encodeInto(header, this.#buffer);
    }
    this.#buffer.fill(SPACE, fits ? used : 0, Math.max(this.#used, MAX_HEADER_BYTES + written));
    this.bytes.set(SLOT_END, this.bytes.length - SLOT_END.length);
    this.#used = fits ? used : 0;
    return fits ? used : null;
  }
}

/** Returns the content of a new file of format 2 or 3. All slots contain save 0, and are as small as possible. */
export function encodeSlots(text: string): Uint8Array {
  for (let slotBytes = SMALLEST_SLOT_BYTES;; slotBytes *= 2) {
    const slot = new SlotBuffer(slotBytes);
    if (slot.fill(0, text) === null) continue;
    const file = new Uint8Array(COPIES * slotBytes);
    for (let index = 0; index < COPIES; index++) file.set(slot.bytes, index * slotBytes);
    return file;
  }
}

/** Returns the lines before the checkpoint in a slot of format 4 or 5. */
export function logPreamble(slotBytes: number): string {
  const stub = JSON.stringify({ format: 4, slotBytes });
  return `${headerOf(0, encoder.encode(stub))}\n${stub}\n`;
}

/** Returns the line that ends a log. `sum` is the CRC-32 of the `bytes` bytes before it. */
export function logTrailer(save: number, bytes: number, sum: number): string {
  return checksumLine(save, bytes, (numbers) => zlib.crc32(numbers, sum));
}

/**
 * Returns the newest state in a file, or a description of the damage. `loneSlot` is set if only that slot has the
 * newest log.
 */
export function newestText(
  file: Uint8Array,
  isChanging = false,
): { text: string; loneSlot?: number } | { damage: string } {
  const slot = newestSlot(file, isChanging);
  if ("damage" in slot) return slot;
  const text = decoder.decode(slot.body);
  if (!slot.isLog) return { text };
  const [checkpoint, ...log] = text.split("\n").map(fromJson<{ patch: Patch }>);
  const state = log.reduce((state: unknown, { patch }) => applyPatch(state, patch), checkpoint);
  return { text: JSON.stringify(state), ...(slot.indexes.length === 1 && { loneSlot: slot.indexes[0]! }) };
}

interface Slot {
  readonly save: number;
  /** The header or trailer, whose checksum identifies the content. */
  readonly line: string;
  readonly body: Uint8Array;
  readonly isLog: boolean;
  /** The sizes that a file with this slot can have. */
  readonly fileSizes: readonly number[];
}

/**
 * Returns the slot with the newest save, the indexes of its copies, and whether any other is corrupt or has lost a
 * write. `isChanging` says that a node was saving while the file was read, so its slots may be many saves apart.
 */
export function newestSlot(
  file: Uint8Array,
  isChanging = false,
): Slot & { indexes: number[]; isDegraded: boolean } | { damage: string } {
  const halfBytes = file.length / 2;
  const wrongSize = { damage: `it has an invalid size of ${file.length} bytes` };
  if (halfBytes < SMALLEST_SLOT_BYTES || !Number.isInteger(Math.log2(halfBytes))) return wrongSize;
  // In a file with two slots, the second quarter of a slot never looks like a header, because JSON has no line breaks.
  const decoded = Array.from({ length: COPIES }, (_, index) => {
    const start = index * halfBytes / 2;
    return decodeSlot(file.subarray(start, start < halfBytes ? halfBytes : file.length));
  });
  const slots = decoded.filter((slot) => slot !== null);
  if (slots.length === 0) return { damage: "none of its copies has the right checksum" };
  if (!slots.some(({ fileSizes }) => fileSizes.includes(file.length))) return wrongSize;
  const isUnwritten = (end: number) => file[end - 1] !== NEWLINE && file[end - halfBytes / 2 - 1] !== NEWLINE;
  if (slots[0]!.isLog && [halfBytes, file.length].some(isUnwritten)) {
    return { damage: "half of its content is missing, as after an interrupted copy" };
  }
  const saves = slots.map(({ save }) => save);
  const newest = slots.find(({ save }) => save === (isChanging ? Math.max(...saves) : newestSave(saves)));
  if (newest === undefined) return { damage: `it holds the saves ${saves.join(", ")}, which are not consecutive` };
  const indexes = decoded.flatMap((slot, index) => slot?.save === newest.save ? [index] : []);
  return { ...newest, indexes, isDegraded: saves.length < COPIES || saves[0] !== saves[1] || saves[2] !== saves[3] };
}

/** Decodes the slot at the start of `bytes`; `null` if it is not valid. */
function decodeSlot(bytes: Uint8Array): Slot | null {
  const header = checksumLineAt(bytes, 0);
  if (header === null) return null;
  const start = header.line.length + 1;
  const body = bytes.subarray(start, start + header.length);
  if (headerOf(header.save, body) !== header.line) return null;
  const opening = decoder.decode(body.subarray(0, MAX_HEADER_BYTES));
  const stub = LOG_STUB.exec(opening);
  if (stub !== null) return decodeLog(bytes, start + body.length + 1, Number(stub[1]));
  const slotBytes = bytes.indexOf(NEWLINE, start + body.length) + 1;
  // No release has written format 3 in two slots.
  const counts = bytes[slotBytes - 2] === TAB || opening.startsWith('{"format":3,') ? [COPIES] : [2, COPIES];
  return { ...header, body, isLog: false, fileSizes: counts.map((count) => count * slotBytes) };
}

/** A log is valid only as a whole: accepting a prefix would turn corruption into a forgotten vote. */
function decodeLog(bytes: Uint8Array, start: number, slotBytes: number): Slot | null {
  // The checkpoint and the patches begin with `{"f` and `{"p`.
  let end = start;
  while (end > 0 && bytes[end + 2] !== TRAILER_INITIAL) end = bytes.indexOf(NEWLINE, end) + 1;
  const trailer = checksumLineAt(bytes, end);
  if (trailer === null || logTrailer(trailer.save, end, zlib.crc32(bytes.subarray(0, end))) !== trailer.line) {
    return null;
  }
  return { ...trailer, body: bytes.subarray(start, end - 1), isLog: true, fileSizes: [COPIES * slotBytes] };
}

function checksumLineAt(bytes: Uint8Array, at: number): { line: string; save: number; length: number } | null {
  const match = HEADER.exec(decoder.decode(bytes.subarray(at, at + MAX_HEADER_BYTES)));
  return match && { line: match[0], save: Number(match[1]), length: Number(match[2]) };
}

function headerOf(save: number, body: Uint8Array): string {
  return checksumLine(save, body.length, (numbers) => zlib.crc32(body, zlib.crc32(numbers)));
}

function checksumLine(save: number, bytes: number, checksum: (numbers: string) => number): string {
  const numbers = `{"save":${save},"bytes":${bytes},`;
  return `${numbers}"checksum":"${checksum(numbers).toString(16).padStart(8, "0")}"}`;
}
