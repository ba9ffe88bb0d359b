// Encodes what the machine's code has produced, and fails the call if JSON would alter it, or it is too large.
import { findNonJson, type JsonKind, TOO_LARGE } from "../../common/json_check.ts";
import {
  MAX_MACHINE_RESULT_BYTES,
  MAX_REFUSAL_DATA_BYTES,
  MAX_TIMER_BYTES,
  MAX_UPDATE_BYTES,
  utf8Bytes,
} from "../../store/limits.ts";
import { machineFailure, RefusalError } from "../../store/refusals.ts";

/** One use of JSON, with its limit and the words for its errors. */
interface JsonUse {
  readonly subject: string;
  readonly kind: JsonKind;
  readonly maxBytes: number;
  readonly advice: string;
  /** The code of the refusal for a value that is too large. */
  readonly code: "too_large" | "machine_failed";
}

export const ANSWER: JsonUse = {
  subject: "the answer",
  kind: "answer",
  maxBytes: MAX_UPDATE_BYTES,
  advice: "return it in pages",
  code: "too_large",
};

export const RESULT: JsonUse = {
  subject: "the result",
  kind: "answer",
  maxBytes: MAX_MACHINE_RESULT_BYTES,
  advice: "use a query for the rest",
  code: "machine_failed",
};

export const REFUSAL_DATA: JsonUse = { ...RESULT, subject: "the data of a Refusal", maxBytes: MAX_REFUSAL_DATA_BYTES };

export const TIMER: JsonUse = {
  subject: "the argument of a timer or action",
  kind: "value",
  maxBytes: MAX_TIMER_BYTES,
  advice: "store the data, and pass its key",
  code: "machine_failed",
};

export const ITEM: JsonUse = { ...TIMER, subject: "the item", maxBytes: MAX_UPDATE_BYTES, advice: "split it" };

/** Encodes an item. The store measures it, together with its key. */
export function toJson(value: unknown): string {
  return JSON.stringify(checkedItem(value));
}

/** Returns the value, unless it cannot be an item. */
export function checkedItem(value: unknown): unknown {
  const part = value === undefined ? "undefined" : findNonJson(value, ITEM.maxBytes);
  if (part === TOO_LARGE) throw tooLargeFor(ITEM);
  if (part !== null) throw machineFailure(`a collection cannot store ${part}: use only plain JSON`);
  return value;
}

/** Returns the value, unless JSON would alter it, or it is certainly too large. */
export function checkedJson<T>(use: JsonUse, value: T): T {
  const part = findNonJson(value, use.maxBytes, use.kind);
  if (part === TOO_LARGE) throw tooLargeFor(use);
  if (part !== null) throw machineFailure(`${use.subject} contains ${part}: use only plain JSON`);
  return value;
}

/** Returns `undefined` for `undefined`. */
export function encodeFor(use: JsonUse, value: unknown): string | undefined {
  const text: string | undefined = JSON.stringify(checkedJson(use, value));
  if (utf8Bytes(text ?? "") > use.maxBytes) throw tooLargeFor(use);
  return text;
}

export function tooLargeFor({ subject, maxBytes, advice, code }: JsonUse): Error {
  const text = `${subject} takes more than ${maxBytes} bytes as JSON, which is the limit: ${advice}`;
  return new RefusalError({ code, text, redactedText: text });
}
