// Turns the keys of collections into text of the same order. It is stored, so it must never change.
//
// "!" ends each part of a list, and "#" starts a number. Text escapes every character up to "%", so it sorts after
// both. A letter gives a number's length: [42, "a b"] becomes `#b42!a%20b!`. A negative number has a capital letter and
// complemented digits.
import { machineFailure } from "../../node/state/refusals.ts";
import type { Key } from "./definition.ts";

const complement = (digits: string): string => digits.replace(/\d/g, (digit) => String(9 - Number(digit)));
const escape = (character: string): string => `%${character.charCodeAt(0).toString(16).padStart(2, "0")}`;

function encodePart(part: unknown): string {
  if (typeof part === "string") return part.replace(/[^&-\uffff]/g, escape);
  if (typeof part !== "number" || !Number.isSafeInteger(part)) {
    const given = typeof part === "object" ? JSON.stringify(part) : String(part);
    throw machineFailure(`a key must be text, a whole number or a list of them, not ${given}`);
  }
  const digits = String(Math.abs(part));
  const letter = String.fromCharCode(part < 0 ? 91 - digits.length : 96 + digits.length);
  return `#${letter}${part < 0 ? complement(digits) : digits}`;
}

function decodePart(text: string): string | number {
  if (text[0] !== "#") return text.replace(/%(..)/g, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));
  return text[1]! < "a" ? -Number(complement(text.slice(2))) : Number(text.slice(2));
}

/** The empty list is valid only as a bound, because it has the text of the empty string. */
export function encodeKey(key: unknown, isBound = false): string {
  if (!Array.isArray(key) || (key.length === 0 && !isBound)) return encodePart(key);
  let text = "";
  for (const part of key) text += `${encodePart(part)}!`;
  return text;
}

/**
 * Returns the smallest encoded key that sorts after `key` and, if that is an array, after every array with it as a
 * prefix.
 */
export function encodeSuccessor(key: unknown): string {
  return Array.isArray(key) ? `${encodeKey(key).slice(0, -1)}"` : `${encodeKey(key)}\0`;
}

export function decodeKey(text: string): Key {
  return text.endsWith("!") ? text.slice(0, -1).split("!").map(decodePart) : decodePart(text);
}
