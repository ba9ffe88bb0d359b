// Converts values between bytes and their stored form: UTF-8 stays text, and anything else is base64.
import { keyValueOf, type Row } from "../../state/steps.ts";
import type { KvEntry } from "./types.ts";

const encoder = new TextEncoder();
const strictDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Returns the fields of a `set` step for this value. */
export function encodeValue(value: string | Uint8Array): { readonly value: string; readonly binary?: true } {
  if (!(value instanceof Uint8Array)) return { value };
  try {
    return { value: strictDecoder.decode(value) };
  } catch {
    return { value: toBase64(value), binary: true };
  }
}

export function entryOf(row: Row): KvEntry {
  const { value, binary, ...metadata } = keyValueOf(row);
  return { ...metadata, text: binary ? null : value, bytes: binary ? fromBase64(value) : encoder.encode(value) };
}

// Node.js 20 has neither `Uint8Array.prototype.toBase64` nor `Uint8Array.fromBase64`.
export function toBase64(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
}

export function fromBase64(text: string): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}
