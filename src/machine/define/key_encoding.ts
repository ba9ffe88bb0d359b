// Turns the keys of collections into text of the same order. It is stored, so it must never change.
//
// "!" ends each part of a list, and "#" starts a number. Text escapes every character up to "%", so it sorts after
// both. A letter gives a number's length: [42, "a b"] becomes `#b42!a%20b!`. A negative number has a capital letter and
// complemented digits.
import { quoteJson } from "../../common/json_check.ts";
import { MAX_CALL_WEIGHT } from "../../store/limits.ts";
import { failureQuoting, RefusalError, REFUSALS } from "../../store/refusals.ts";
import type { Key } from "./collection_types.ts";

export type PartEncoder = (part: unknown) => string;

/** Testing for these is much faster than replacing none. */
const ESCAPED = /[^&-\uffff]/;
const FLOAT = new DataView(new ArrayBuffer(8));

const complement = (digits: string): string => digits.replace(/\d/g, (digit) => String(9 - Number(digit)));
const escape = (character: string): string => `%${character.charCodeAt(0).toString(16).padStart(2, "0")}`;
const unescape = (escaped: string): string => String.fromCharCode(parseInt(escaped.slice(1), 16));

function encodePart(part: unknown): string {
  if (typeof part === "string") return ESCAPED.test(part) ? part.replace(/[^&-\uffff]/g, escape) : part;
  if (typeof part !== "number" || !Number.isSafeInteger(part)) {
    const given = typeof part === "object" ? quoteJson(part) : String(part);
    throw failureQuoting(given, (it) => `a key must be text, a whole number or a list of them, not ${it}`);
  }
  const digits = String(Math.abs(part));
  const letter = String.fromCharCode(part < 0 ? 91 - digits.length : 96 + digits.length);
  return `#${letter}${part < 0 ? complement(digits) : digits}`;
}

/**
 * Also takes booleans, which sort before numbers, and any other number, which follows the whole number below it and
 * then sorts by its bits. These are never stored or decoded.
 */
export function encodeIndexPart(part: unknown): string {
  if (typeof part === "string" || Number.isSafeInteger(part)) return encodePart(part);
  if (typeof part === "boolean") return part ? "#1" : "#0";
  if (typeof part !== "number" || Number.isNaN(part)) {
    const given = typeof part === "object" ? quoteJson(part) : String(part);
    throw failureQuoting(
      given,
      (it) => `a key of an index must be a list of text, numbers and booleans, and cannot have ${it}`,
    );
  }
  FLOAT.setFloat64(0, part);
  const bits = FLOAT.getBigUint64(0) ^ (part < 0 ? 2n ** 64n - 1n : 2n ** 63n);
  const whole = part < Number.MIN_SAFE_INTEGER ? "#A" : encodePart(Math.min(Math.floor(part), Number.MAX_SAFE_INTEGER));
  return `${whole}.${bits.toString(16).padStart(16, "0")}`;
}

function decodePart(text: string): string | number {
  if (text[0] !== "#") return text.includes("%") ? text.replace(/%../g, unescape) : text;
  return text[1]! < "a" ? -Number(complement(text.slice(2))) : Number(text.slice(2));
}

/** The empty list is valid only as a bound, because it has the text of the empty string. */
export function encodeKey(key: unknown, isBound = false, encode: PartEncoder = encodePart): string {
  if (!Array.isArray(key) || (key.length === 0 && !isBound)) return encodePart(key);
  let text = "";
  for (const part of key) {
    text += `${encode(part)}!`;
    // A list can hold one long text many times.
    if (text.length > MAX_CALL_WEIGHT) throw new RefusalError(REFUSALS.callTooLarge(MAX_CALL_WEIGHT));
  }
  return text;
}

/**
 * Returns the smallest encoded key that sorts after `key` and, if that is an array, after every array with it as a
 * prefix.
 */
export function encodeSuccessor(key: unknown, encode?: PartEncoder): string {
  return Array.isArray(key) ? `${encodeKey(key, false, encode).slice(0, -1)}"` : `${encodeKey(key)}\0`;
}

export function decodeKey(text: string): Key {
  if (text[text.length - 1] !== "!") return decodePart(text);
  // `split` and `map` take about twice as long.
  const parts: (string | number)[] = [];
  for (let start = 0, end = 0; start < text.length; start = end + 1) {
    end = text.indexOf("!", start);
    parts.push(decodePart(text.slice(start, end)));
  }
  return parts;
}
