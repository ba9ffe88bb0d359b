// Builds the argument of a call from the words of a command line, so that a simple one needs no JSON.
import { tryParse } from "../../common/json.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { quoted } from "../../system/platform/shell.ts";

const FIELD = /^([\p{ID_Start}_$][\p{ID_Continue}$-]*)=(.*)$/su;

/** Returns the JSON of one value, or of the object that `NAME=VALUE` words describe; `null` without words. */
export function argumentOf(words: readonly string[]): string | null {
  if (words.length === 0) return null;
  if (words.length === 1 && !FIELD.test(words[0]!)) return jsonOf(words[0]!);
  const fields = new Map<string, string>();
  for (const word of words) {
    const [, name, value] = FIELD.exec(word) ?? [];
    if (name === undefined) {
      throw new UsageError(`${JSON.stringify(word)} is not NAME=VALUE: give one argument, or name each of its fields`);
    }
    if (fields.has(name)) throw new UsageError(`the field ${name} is given twice`);
    fields.set(name, `${JSON.stringify(name)}:${jsonOf(value!)}`);
  }
  return `{${[...fields.values()].join(",")}}`;
}

function jsonOf(word: string): string {
  const value = tryParse(word);
  const asText = quoted(JSON.stringify(word));
  if (value === null && word !== "null") {
    if (!/^\s*[[{"]/.test(word)) return JSON.stringify(word);
    throw new UsageError(`${word} is not valid JSON: correct it, or write it as text: ${asText}`);
  }
  // A version such as 1.10, or a long ID, would change in silence.
  if (typeof value === "number" && String(value) !== word) {
    throw new UsageError(`${word} may be a number or text: write ${value}, or ${asText}`);
  }
  return word.trim();
}
