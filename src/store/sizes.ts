// Computes JSON sizes without serializing. They must be exact, because all nodes evict sessions based on them.
import type { Operation, Output } from "./operations.ts";
import { jsonBytes } from "./limits.ts";
import type { KeyLease } from "./steps.ts";

const NOT_PRINTABLE_ASCII = /[^ -~]/;
/** Matches the same characters, and the two others that JSON escapes. */
const NOT_LITERAL = /[^ !#-[\]-~]/;
/** Up to this length, counting the escapes of a text is faster than serializing it. */
const MAX_COUNTED_TEXT = 500;
const UNITS = { space: 0x20, quote: 0x22, backslash: 0x5c, tilde: 0x7e };

export function isShortAscii(text: string): boolean {
  return text.length <= MAX_COUNTED_TEXT && !NOT_PRINTABLE_ASCII.test(text);
}

function measureText(text: string): number {
  let bytes = text.length + 2;
  if (!NOT_LITERAL.test(text)) return bytes;
  if (text.length > MAX_COUNTED_TEXT) return jsonBytes(text);
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    if (unit < UNITS.space || unit > UNITS.tilde) return jsonBytes(text);
    if (unit === UNITS.quote || unit === UNITS.backslash) bytes++;
  }
  return bytes;
}

/** Returns the JSON size of a value, with fast paths for ASCII strings, integers and arrays. */
export function valueBytes(value: unknown): number {
  if (!Array.isArray(value) || value.length === 0) return scalarBytes(value);
  let bytes = 1 + value.length;
  // V8 does not inline a recursive call.
  for (let index = 0; index < value.length; index++) bytes += scalarBytes(value[index]);
  return bytes;
}

/** Texts up to this length are not cached, because measuring them again is faster. */
const SHORT_TEXT = 64;

/** Caches the last result, because a write measures its value twice: for the quota and for the history. */
const lastMeasured = { text: "", bytes: 2 };

function textBytes(text: string): number {
  const isLong = text.length > SHORT_TEXT;
  if (isLong && text === lastMeasured.text) return lastMeasured.bytes;
  const bytes = measureText(text);
  if (!isLong) return bytes;
  lastMeasured.text = text;
  return lastMeasured.bytes = bytes;
}

export function scalarBytes(value: unknown): number {
  if (typeof value === "string") return textBytes(value);
  if (Array.isArray(value) && value.length > 0) return valueBytes(value);
  if (typeof value === "boolean") return value ? 4 : 5;
  if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0) return jsonBytes([value]) - 2;
  let digits = 1;
  for (let limit = 10; limit <= value; limit *= 10) digits++;
  return digits;
}

/** Returns the JSON size of an update, in a client's form or in a node's. */
export function updateBytes(update: object): number {
  let bytes = 1;
  for (const key in update) {
    const value = update[key as keyof object];
    if (value !== undefined) bytes += key.length + '"":,'.length + valueBytes(value);
  }
  return bytes;
}

/** Returns about the JSON size of an operation. */
export function operationBytes(operation: Operation): number {
  return operation.kind === "commit" ? updateBytes(operation.call) + outputBytes(operation) : updateBytes(operation);
}

/** A proposer checks the size of a new output against several limits. */
let lastOutput: readonly [Output, bytes: number] | undefined;

/** Returns about the JSON size of an output, without the names of its fields. */
export function outputBytes(output: Output): number {
  if (output === lastOutput?.[0]) return lastOutput[1];
  let bytes = valueBytes(output.result ?? output.failure?.text ?? "");
  if (output.failure?.data !== undefined) bytes += valueBytes(output.failure.data);
  if (output.partEnds !== undefined) bytes += valueBytes(output.partEnds);
  for (const part of output.writes) bytes += valueBytes(part) + 1;
  lastOutput = [output, bytes];
  return bytes;
}

const REVISION_BYTES = valueBytes(Number.MAX_SAFE_INTEGER);

/**
 * Returns the JSON size of a lease without the keys that it delays. Revisions count at their full width, so that a
 * renewal never grows it.
 */
export function leaseBytes(lease: KeyLease): number {
  let bytes = 1;
  for (const key in lease) {
    const value = lease[key as keyof KeyLease];
    if (value === undefined || key === "delayedKeys") continue;
    bytes += valueBytes(key) + ":,".length +
      (key === "revision" || key === "createRevision" ? REVISION_BYTES : valueBytes(value));
  }
  return bytes;
}

/** V8 stores a string with two bytes per character if any of them is beyond Latin-1. */
export function heapBytes(text: string): number {
  return text.length * (/[\u0100-\uffff]/.test(text) ? 2 : 1);
}
