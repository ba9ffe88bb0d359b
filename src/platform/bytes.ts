// Room for the bytes of messages. A new buffer takes longer than encoding a short message, so many messages share one. No part is used twice.

const SHARED_BYTES = 32_768;
/** A longer message gets a buffer of its own. */
const MAX_PART_BYTES = SHARED_BYTES / 4;

const encoder = new TextEncoder();
let shared = new ArrayBuffer(0);
let usedBytes = 0;

/** Returns room for so many bytes. */
export function allocate(length: number): Uint8Array<ArrayBuffer> {
  if (length > MAX_PART_BYTES) return new Uint8Array(length);
  if (usedBytes + length > shared.byteLength) {
    shared = new ArrayBuffer(SHARED_BYTES);
    usedBytes = 0;
  }
  usedBytes += length;
  return new Uint8Array(shared, usedBytes - length, length);
}

/** Returns the text in UTF-8. */
export function encodeText(text: string): Uint8Array {
  if (text.length > MAX_PART_BYTES) return encoder.encode(text);
  const bytes = allocate(text.length);
  // Only ASCII takes one byte for each unit.
  return encoder.encodeInto(text, bytes).read === text.length ? bytes : encoder.encode(text);
}
