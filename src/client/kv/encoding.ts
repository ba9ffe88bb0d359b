// Converts values between bytes and their stored form: UTF-8 stays text, and anything else is base64.
import { ignoreErrors } from "../../system/platform/errors.ts";
import { jsonBytes, MAX_UPDATE_BYTES } from "../../store/limits.ts";
import type { Row } from "../../store/steps.ts";
import type { KvEntry } from "./types.ts";
import { attributesOf, hasAttributes, keyValueOf } from "../../store/rows/row.ts";

/** Allows for the key and the other fields of the update. */
const MAX_TEXT_BYTES = MAX_UPDATE_BYTES - 10_000;

const encoder = new TextEncoder();
const strictDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Returns the fields of a `set` step for this value. */
export function encodeValue(value: string | Uint8Array): { readonly value: string; readonly binary?: true } {
  if (!isBytes(value)) return { value };
  const text = textOf(value);
  // JSON spells a control character with six bytes, so a megabyte of zeros fits only in base64.
  const isText = text !== null && (6 * value.length <= MAX_TEXT_BYTES || jsonBytes(text) <= MAX_TEXT_BYTES);
  return isText ? { value: text } : { value: value.toBase64(), binary: true };
}

/** Unlike `instanceof`, this also recognizes the bytes of another realm, as under Jest. */
function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === "Uint8Array";
}

/** Returns `null` if the bytes are not UTF-8. */
export function textOf(bytes: Uint8Array): string | null {
  return ignoreErrors(() => strictDecoder.decode(bytes));
}

/** The entry's bytes have a buffer of their own, which the caller may keep or transfer. */
export function entryOf(row: Row): KvEntry {
  return entryWith(row, (text) => encoder.encode(text));
}

/** Like `entryOf`, with another function that encodes text as UTF-8. */
export function entryWith(row: Row, encode: (text: string) => Uint8Array): KvEntry {
  const { key, value, revision, createRevision, instanceNumber } = keyValueOf(row);
  // Most rows have no attributes, and copying none takes longer than all the rest.
  if (!hasAttributes(row)) {
    return { key, revision, createRevision, instanceNumber, text: value, bytes: encode(value) as KvEntry["bytes"] };
  }
  const { binary, ...attributes } = attributesOf(row);
  const bytes = binary ? Uint8Array.fromBase64(value) : encode(value) as Uint8Array<ArrayBuffer>;
  return { key, revision, createRevision, instanceNumber, ...attributes, text: binary ? null : value, bytes };
}
