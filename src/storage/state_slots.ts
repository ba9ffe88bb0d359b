// The state file's layout: four slots of equal size, each holding a complete state. This module does no I/O.
//
// A slot is a header line, `{"save":NUMBER,"bytes":LENGTH,"checksum":"..."}`, the state as JSON, padding spaces and a newline.
// `state_copies.ts` decides which slots a save overwrites and which one recovery uses.
//
// Older releases write two slots and read only the first slot of each half, so the layouts are compatible in both directions.
import { crc32 } from "node:zlib";
import { COPIES, newestSave } from "../node/state_copies.ts";

/** The size of the smallest slot, in bytes. It doubles when needed. */
export const SMALLEST_SLOT_BYTES = 4096;

const [SPACE, NEWLINE] = [0x20, 0x0a];
const encoder = new TextEncoder();
const MAX_HEADER_BYTES = 80;
const HEADER = /^(\{"save":(\d{1,16}),"bytes":(\d{1,9}),)"checksum":"([0-9a-f]{8})"\}$/;

/** Encodes slots of one size into a reused buffer. */
export class SlotBuffer {
  /** The last encoded slot. */
  readonly bytes: Uint8Array;
  /** The buffer, with extra space for the header. */
  readonly #buffer: Uint8Array;
  #used = 0;

  constructor(slotBytes: number) {
    this.#buffer = new Uint8Array(slotBytes + MAX_HEADER_BYTES).fill(SPACE);
    this.bytes = this.#buffer.subarray(0, slotBytes);
    this.bytes[slotBytes - 1] = NEWLINE;
  }

  /** Encodes a save. Returns its unpadded length; `null` if it does not fit. */
  fill(save: number, text: string): number | null {
    // The header contains the length of the text, so the text is encoded first and then moved.
    const { read, written } = encoder.encodeInto(text, this.#buffer.subarray(MAX_HEADER_BYTES));
    const numbers = `{"save":${save},"bytes":${written},`;
    const body = this.#buffer.subarray(MAX_HEADER_BYTES, MAX_HEADER_BYTES + written);
    const header = `${numbers}"checksum":"${checksum(numbers, body)}"}\n`;
    const used = header.length + written;
    const fits = read === text.length && used < this.bytes.length;
    if (fits) {
      this.#buffer.copyWithin(header.length, MAX_HEADER_BYTES, MAX_HEADER_BYTES + written);
      encoder.encodeInto(header, this.#buffer);
    }
    this.#buffer.fill(SPACE, fits ? used : 0, Math.max(this.#used, MAX_HEADER_BYTES + written));
    this.bytes[this.bytes.length - 1] = NEWLINE;
    this.#used = fits ? used : 0;
    return fits ? used : null;
  }
}

/** Returns the content of a new file. All slots contain save 0, and are as small as possible. */
export function encodeSlots(text: string): Uint8Array {
  for (let slotBytes = SMALLEST_SLOT_BYTES;; slotBytes *= 2) {
    const slot = new SlotBuffer(slotBytes);
    if (slot.fill(0, text) === null) continue;
    const file = new Uint8Array(COPIES * slotBytes);
    for (let index = 0; index < COPIES; index++) file.set(slot.bytes, index * slotBytes);
    return file;
  }
}

/** Returns the newest state in a file, or a description of the damage. */
export function newestText(file: Uint8Array): { text: string } | { damage: string } {
  const slot = newestSlot(file);
  return "damage" in slot ? slot : { text: new TextDecoder("utf-8", { ignoreBOM: true }).decode(slot.body) };
}

/** Returns whether the newest state in a file is the one in this buffer. */
export function holds(file: Uint8Array, { bytes }: SlotBuffer): boolean {
  const slot = newestSlot(file);
  return "header" in slot && slot.header.every((byte, at) => byte === bytes[at]);
}

interface Slot {
  readonly save: number;
  /** The first line, which includes the checksum. */
  readonly header: Uint8Array;
  readonly body: Uint8Array;
}

function newestSlot(file: Uint8Array): Slot | { damage: string } {
  const halfBytes = file.length / 2;
  const hasValidSize = halfBytes >= SMALLEST_SLOT_BYTES && Number.isInteger(Math.log2(halfBytes));
  if (!hasValidSize) return { damage: `it has an invalid size of ${file.length} bytes` };
  // In a file with two slots, the second quarter of a slot never looks like a header, because JSON has no line breaks.
  const slots = Array.from({ length: COPIES }, (_, index) => {
    const start = index * halfBytes / 2;
    return decodeSlot(file.subarray(start, start < halfBytes ? halfBytes : file.length));
  }).filter((slot) => slot !== null);
  if (slots.length === 0) return { damage: "none of its copies has the right checksum" };
  const saves = slots.map(({ save }) => save);
  const newest = newestSave(saves);
  return slots.find(({ save }) => save === newest) ??
    { damage: `it holds the saves ${saves.join(", ")}, which are not consecutive` };
}

/** Decodes a slot; `null` if it is not valid. */
function decodeSlot(slot: Uint8Array): Slot | null {
  const end = slot.subarray(0, MAX_HEADER_BYTES).indexOf(NEWLINE);
  const header = HEADER.exec(new TextDecoder().decode(slot.subarray(0, Math.max(end, 0))));
  if (header === null) return null;
  const [, numbers, save, bytes, sum] = header;
  const body = slot.subarray(end + 1, end + 1 + Number(bytes));
  if (checksum(numbers!, body) !== sum) return null;
  return { save: Number(save), header: slot.subarray(0, end), body };
}

function checksum(header: string, body: Uint8Array): string {
  return crc32(body, crc32(header)).toString(16).padStart(8, "0");
}
