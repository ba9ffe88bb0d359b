// A slab allocator for messages: allocating a buffer costs more than encoding a short message. Slices are never reused.

const SLAB_BYTES = 32_768;
/** The largest allocation from a slab. A longer message gets a buffer of its own. */
const MAX_SLICE_BYTES = SLAB_BYTES / 4;

const encoder = new TextEncoder();
let slab = new ArrayBuffer(0);
let usedBytes = 0;

/** Returns `length` zeroed bytes, possibly a view of a shared buffer. */
export function allocate(length: number): Uint8Array<ArrayBuffer> {
  if (length > MAX_SLICE_BYTES) return new Uint8Array(length);
  if (usedBytes + length > slab.byteLength) {
    slab = new ArrayBuffer(SLAB_BYTES);
    usedBytes = 0;
  }
  usedBytes += length;
  return new Uint8Array(slab, usedBytes - length, length);
}

export function encodeText(text: string): Uint8Array {
  if (text.length > MAX_SLICE_BYTES) return encoder.encode(text);
  const bytes = allocate(text.length);
  // Only ASCII fits in one byte per UTF-16 code unit.
  return encoder.encodeInto(text, bytes).read === text.length ? bytes : encoder.encode(text);
}

export function concat(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

export function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/**
 * A buffer that is used again and again. A new one that is needed for a while would stay until the next major garbage
 * collection, and bring that collection forward.
 */
export class Scratch {
  #buffer = new Uint8Array();

  /** Returns bytes with any content. They are valid until the next call. */
  take(length: number): Uint8Array {
    if (this.#buffer.length < length) this.#buffer = new Uint8Array(Math.ceil(1.5 * length));
    return this.#buffer.subarray(0, length);
  }
}
