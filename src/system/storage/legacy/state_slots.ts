// Reads state files of formats 4 and 5: four slots of equal size, each with a complete state. This module does no I/O.
//
// A slot begins with a header line, `{"save":NUMBER,"bytes":LENGTH,"checksum":"..."}`, which covers a stub with the
// size of the slot. A checkpoint follows, then one patch per line, and a trailer that has the shape of a header and
// covers everything before it. Each save overwrote the older of two pairs of slots.
import * as zlib from "node:zlib";
import { applyPatch, type Patch } from "./json_patch.ts";
import { fromJson } from "../../../common/json.ts";

export const COPIES = 4;
const NEWLINE = 0x0a;
const MIN_HALF_BYTES = 4096;
const LOG_STUB = /^\{"format":4,"slotBytes":\d+\}$/;
const TRAILER_INITIAL = "save".charCodeAt(0);
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
const MAX_HEADER_BYTES = 80;
const HEADER = /^\{"save":(\d{1,16}),"bytes":(\d{1,9}),"checksum":"[0-9a-f]{8}"\}/;

/** Returns the line that ends a log. `sum` is the CRC-32 of the `bytes` bytes before it. */
function logTrailer(save: number, bytes: number, sum: number): string {
  const numbers = `{"save":${save},"bytes":${bytes},`;
  return `${numbers}"checksum":"${zlib.crc32(numbers, sum).toString(16).padStart(8, "0")}"}`;
}

/** Returns the newest state in a file, or a description of the damage. */
export function newestText(file: Uint8Array, isChanging = false): { text: string } | { damage: string } {
  const slot = newestSlot(file, isChanging);
  if ("damage" in slot) return slot;
  const [checkpoint, ...log] = decoder.decode(slot.body).split("\n").map(fromJson<{ patch: Patch }>);
  const state = log.reduce((state: unknown, { patch }) => applyPatch(state, patch), checkpoint);
  return { text: JSON.stringify(state) };
}

export interface Slot {
  readonly save: number;
  readonly body: Uint8Array;
  /** The sizes that a file with this slot can have. */
  readonly fileSizes: readonly number[];
}

type Newest = Slot | { damage: string };

/** `isChanging` says that a node was saving while the file was read, so its slots may be many saves apart. */
function newestSlot(file: Uint8Array, isChanging = false): Newest {
  const slots = slotsOf(file, decodeLog);
  const isWhole = slots.some((slot) => slot?.fileSizes.includes(file.length));
  const isUnwritten = (end: number) => file[end - 1] !== NEWLINE && file[end - file.length / COPIES - 1] !== NEWLINE;
  if (isWhole && [file.length / 2, file.length].some(isUnwritten)) {
    return { damage: "half of its content is missing, as after an interrupted copy" };
  }
  return newestOf(slots, file.length, isChanging);
}

/** Decodes what begins at each quarter of a file. Returns no slots if no state file has this size. */
export function slotsOf(file: Uint8Array, decode: (bytes: Uint8Array) => Slot | null): (Slot | null)[] {
  const halfBytes = file.length / 2;
  if (halfBytes < MIN_HALF_BYTES || !Number.isInteger(Math.log2(halfBytes))) return [];
  return Array.from({ length: COPIES }, (_, index) => {
    const start = index * halfBytes / 2;
    return decode(file.subarray(start, start < halfBytes ? halfBytes : file.length));
  });
}

export function newestOf(decoded: readonly (Slot | null)[], fileBytes: number, isChanging: boolean): Newest {
  const slots = decoded.filter((slot) => slot !== null);
  if (decoded.length > 0 && slots.length === 0) return { damage: "none of its copies has the right checksum" };
  if (!slots.some(({ fileSizes }) => fileSizes.includes(fileBytes))) {
    return { damage: `it has an invalid size of ${fileBytes} bytes` };
  }
  const saves = slots.map(({ save }) => save);
  const newest = slots.find(({ save }) => save === (isChanging ? Math.max(...saves) : newestSave(saves)));
  return newest ?? { damage: `it holds the saves ${saves.join(", ")}, which are not consecutive` };
}

/**
 * Returns the number of the newest save; `null` if too few copies are current. One copy may be far behind, because the
 * disk has lost a write. If that is true for half of them, the newest save may be lost too.
 */
function newestSave(saves: readonly number[]): number | null {
  const newest = Math.max(...saves);
  const behind = saves.filter((save) => save < newest - 1);
  return 2 * behind.length < saves.length ? newest : null;
}

/** Returns what the header at the start of `bytes` covers, and where that ends; `null` if its checksum is wrong. */
export function checkedBody(bytes: Uint8Array): Omit<Slot, "fileSizes"> & { end: number } | null {
  const header = checksumLineAt(bytes, 0);
  if (header === null) return null;
  const { save, line, length } = header;
  const end = line.length + 1 + length;
  const body = bytes.subarray(end - length, end);
  return headerOf(save, body) === line ? { save, body, end } : null;
}

export function isLogStub(body: Uint8Array): boolean {
  return LOG_STUB.test(decoder.decode(body.subarray(0, MAX_HEADER_BYTES)));
}

/** A log is valid only as a whole: accepting a prefix would turn corruption into a forgotten vote. */
function decodeLog(bytes: Uint8Array): Slot | null {
  const stub = checkedBody(bytes);
  if (stub === null || !isLogStub(stub.body)) return null;
  const { slotBytes } = JSON.parse(decoder.decode(stub.body));
  const start = stub.end + 1;
  // The checkpoint and the patches begin with `{"f` and `{"p`.
  let end = start;
  while (end > 0 && bytes[end + 2] !== TRAILER_INITIAL) end = bytes.indexOf(NEWLINE, end) + 1;
  const trailer = checksumLineAt(bytes, end);
  if (trailer === null || logTrailer(trailer.save, end, zlib.crc32(bytes.subarray(0, end))) !== trailer.line) {
    return null;
  }
  return { ...trailer, body: bytes.subarray(start, end - 1), fileSizes: [COPIES * slotBytes] };
}

function checksumLineAt(bytes: Uint8Array, at: number): { line: string; save: number; length: number } | null {
  const match = HEADER.exec(decoder.decode(bytes.subarray(at, at + MAX_HEADER_BYTES)));
  return match && { line: match[0], save: Number(match[1]), length: Number(match[2]) };
}

function headerOf(save: number, body: Uint8Array): string {
  const numbers = `{"save":${save},"bytes":${body.length},`;
  return `${numbers}"checksum":"${zlib.crc32(body, zlib.crc32(numbers)).toString(16).padStart(8, "0")}"}`;
}
