// Computes JSON sizes without serializing. They must be exact, because all nodes evict sessions based on them.
import type { Operation, Output } from "./operations.ts";
import { jsonBytes } from "./limits.ts";
import type { KeyLease } from "./steps.ts";

/** Matches any character that does not take exactly one byte in JSON. */
const NOT_LITERAL = /[^ !#-[\]-~]/;
/** Up to this length, counting the escapes of a text is faster than serializing it. */
const MAX_COUNTED_TEXT = 500;
const MAX_ASCII = 0x7f;
/** The JSON size of each ASCII character. Unlike comparisons, a table causes no mispredicted branch at each quote. */
const ASCII_BYTES = Uint8Array.from({ length: MAX_ASCII + 1 }, (_, unit) => jsonBytes(String.fromCharCode(unit)) - 2);

/** The last long text, because several limits measure the same update or value in a row. */
let lastLong = { text: "", bytes: 2 };

function textBytes(text: string): number {
  if (text.length <= MAX_COUNTED_TEXT) return NOT_LITERAL.test(text) ? countBytes(text) : text.length + 2;
  if (text !== lastLong.text) lastLong = { text, bytes: NOT_LITERAL.test(text) ? jsonBytes(text) : text.length + 2 };
  return lastLong.bytes;
}

function countBytes(text: string): number {
  let bytes = 2;
  let allUnits = 0;
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    allUnits |= unit;
    bytes += ASCII_BYTES[unit & MAX_ASCII]!;
  }
  return allUnits > MAX_ASCII ? jsonBytes(text) : bytes;
}

/** Returns the JSON size of a value, with fast paths for ASCII strings, integers and arrays. */
export function valueBytes(value: unknown): number {
  if (!Array.isArray(value) || value.length === 0) return scalarBytes(value);
  let bytes = 1 + value.length;
  // V8 does not inline a recursive call.
  for (let index = 0; index < value.length; index++) bytes += scalarBytes(value[index]);
  return bytes;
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
