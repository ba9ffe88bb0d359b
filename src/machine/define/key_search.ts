// Shows the keys of items as their author wrote them, and finds items by the start of such a key.
import { tryParse } from "../../common/json.ts";
import { compareKeys } from "../../common/key_order.ts";
import { decodeKey, encodeKey } from "./key_encoding.ts";

/** Each part that looks like a number doubles the prefixes to search, so later ones count only as numbers. */
const MAX_AMBIGUOUS_PARTS = 3;

/** Returns JSON, except for text that cannot be mistaken for a number, a list or nothing. */
export function keyText(encoded: string): string {
  const key = decodeKey(encoded);
  return typeof key === "string" && !/^-?\d*$|^[["\s]|\s$|\p{C}/u.test(key) ? key : JSON.stringify(key);
}

/**
 * Returns the encoded prefixes of the keys that begin with `text`, in order and without overlap. The text is the start
 * of a key as `keyText` shows it, or of its parts separated by commas.
 */
export function prefixesFor(text: string): string[] {
  // A comma ends a part, as a closing bracket does.
  const closed = text.trimEnd().replace(/,$/, "]");
  if (closed !== text.trimEnd() && Array.isArray(tryParse(closed))) return prefixesFor(closed);
  const prefixes = [encodeKey(text)];
  const ends = /^\s*["[]/.test(text) ? ["", "]", '"]', '"'] : [];
  const json = ends.map((end) => tryParse(text + end)).find((parsed) => parsed || parsed === "");
  const parts = [json ?? []].flat();
  if (json !== undefined && parts.every((part) => typeof part === "string" || Number.isSafeInteger(part))) {
    // A closing bracket means that the last part is whole.
    const whole = encodeKey(parts, true);
    prefixes.push(Array.isArray(tryParse(text)) ? whole : whole.slice(0, -1));
  }
  let starts = [""];
  for (const part of text.split(",").map((part) => part.trim())) {
    const number = Number.isSafeInteger(Number(part)) && String(Number(part)) === part ? [Number(part)] : [];
    const readings = number.length > 0 && starts.length >= 2 ** MAX_AMBIGUOUS_PARTS ? number : [...number, part];
    starts = starts.flatMap((start) => readings.map((reading) => `${start}${encodeKey(reading)}!`));
  }
  const sorted = [...prefixes, ...starts.map((start) => start.slice(0, -1))].sort(compareKeys);
  return sorted.filter((prefix, index) => !sorted.slice(0, index).some((other) => prefix.startsWith(other)));
}

/** Adds the prefixes of longer numbers to those that end in a number, so that 4 also finds 42. */
export function withLongerNumbers(prefixes: readonly string[]): string[] {
  return prefixes.flatMap((prefix) => {
    const [, start, encoded] = /^(.*)(#\w+)$/s.exec(prefix) ?? [];
    const all = [prefix];
    // Only the letter, which gives the length, differs from that of a longer number with the same first digits.
    for (let number = 10 * Number(decodeKey(encoded ?? "0")); number && Number.isSafeInteger(number); number *= 10) {
      all.push(start + encodeKey(number).slice(0, encoded!.length));
    }
    return all;
  }).sort(compareKeys);
}
