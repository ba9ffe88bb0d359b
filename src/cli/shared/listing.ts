// The fields of lines such as `KEY VALUE`. Text appears as it is, with its controls escaped. Only text that could then be taken
// for something else appears as a JSON string, because scripts parse these lines.
import type { KvEntry } from "../../client/client.ts";
import { escapeForTerminal } from "./escape.ts";

const DIGEST_DIGITS = 16;
const BINARY = /^\(\d+ bytes\) sha256:[0-9a-f]+$/;
const ESCAPE = /\\(?:[bfnrt]|u[0-9a-f]{4})/g;

export function entryLine({ key, text, bytes }: Pick<KvEntry, "key" | "text" | "bytes">): string {
  return `${keyField(key)} ${text === null ? binaryField(bytes) : textField(text)}`;
}

/** Formats a key that a space may follow. */
export function keyField(key: string): string {
  return /^"|\p{Zs}/u.test(key) || hasLiteralEscape(key) ? jsonString(key) : escapeForTerminal(key);
}

/** Formats a value, or a key that is alone on its line. `absent` stands for `null`. */
export function textField(text: string | null, absent?: string): string {
  if (text === null) return absent ?? "";
  return isAmbiguous(text, absent) ? jsonString(text) : escapeForTerminal(text);
}

function binaryField(bytes: Uint8Array): string {
  // An import would slow down the start of every command that lists text.
  const { createHash } = globalThis.process.getBuiltinModule("node:crypto");
  return `(${bytes.length} bytes) sha256:${createHash("sha256").update(bytes).digest("hex").slice(0, DIGEST_DIGITS)}`;
}

function isAmbiguous(text: string, absent: string | undefined): boolean {
  if (text === absent || /\p{Zs}$/u.test(text) || BINARY.test(text) || hasLiteralEscape(text)) return true;
  // Quotes are common in values, so they count only if another value is printed like this.
  const other = text.startsWith('"') ? parseJsonString(escapeForTerminal(text)) : null;
  return other !== null && isAmbiguous(other, absent);
}

/** Returns whether the text spells out the escape of a control, such as a backslash and an `n`. */
function hasLiteralEscape(text: string): boolean {
  return text.match(ESCAPE)?.some((escape) => escapeForTerminal(JSON.parse(`"${escape}"`)) === escape) ?? false;
}

function jsonString(text: string): string {
  return escapeForTerminal(JSON.stringify(text));
}

/** The inverse of `jsonString`; `null` if that never returns this field. */
function parseJsonString(field: string): string | null {
  try {
    const text: string = JSON.parse(field);
    return jsonString(text) === field ? text : null;
  } catch {
    return null;
  }
}
