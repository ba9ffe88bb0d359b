// The fields of lines such as `KEY VALUE`. Text appears as it is, with its controls escaped. On a terminal, text that
// could then be taken for something else appears as a JSON string. A pipe gets no quotes, because a script would take
// them for part of the text.
import type { KvEntry } from "../../client/client.ts";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { escapeForTerminal, escapeLine } from "../../system/platform/escape.ts";

const DIGEST_DIGITS = 16;
const BINARY = /^\(\d+ bytes\)( sha256:[0-9a-f]+)?$/;
const ESCAPE = /\\(?:[bfnrt]|u[0-9a-f]{4})/g;

export function entryLine(entry: Pick<KvEntry, "key" | "text" | "bytes">, isTerminal: boolean): string {
  return `${keyField(entry.key, isTerminal)} ${valueField(entry, isTerminal)}`;
}

/** Only a terminal gets the digest of a binary value, because scripts expect its size alone. */
export function valueField({ text, bytes }: Pick<KvEntry, "text" | "bytes">, isTerminal: boolean): string {
  if (text !== null) return field(text, isTerminal, (text) => BINARY.test(text));
  return `(${bytes.length} bytes)${isTerminal ? ` ${digestOf(bytes)}` : ""}`;
}

/** Formats a key that may be followed by a space and another field. */
export function keyField(key: string, isTerminal: boolean): string {
  return isTerminal && (/^"|\p{Zs}/u.test(key) || hasLiteralEscape(key))
    ? jsonString(key)
    : escapeLine(key, isTerminal);
}

/** Formats text that ends its line. `absent` stands for `null`. */
export function textField(text: string | null, isTerminal: boolean, absent?: string): string {
  return text === null ? absent ?? "" : field(text, isTerminal, (text) => text === absent);
}

/** `isPlaceholder` recognizes what the listing prints for values that are not text. */
function field(text: string, isTerminal: boolean, isPlaceholder: (text: string) => boolean): string {
  return isTerminal && isAmbiguous(text, isPlaceholder) ? jsonString(text) : escapeLine(text, isTerminal);
}

function digestOf(bytes: Uint8Array): string {
  // An import would slow down the start of every command that lists text.
  const { createHash } = globalThis.process.getBuiltinModule("node:crypto");
  return `sha256:${createHash("sha256").update(bytes).digest("hex").slice(0, DIGEST_DIGITS)}`;
}

function isAmbiguous(text: string, isPlaceholder: (text: string) => boolean): boolean {
  if (isPlaceholder(text) || /\p{Zs}$/u.test(text) || hasLiteralEscape(text)) return true;
  // Quotes are common in values, so quoted text is ambiguous only if it looks exactly like the printed form of another
  // value.
  const other = text.startsWith('"') ? parseJsonString(escapeForTerminal(text)) : null;
  return other !== null && isAmbiguous(other, isPlaceholder);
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
  const text = ignoreErrors(() => JSON.parse(field));
  return typeof text === "string" && jsonString(text) === field ? text : null;
}

/** Longer cells do not widen their column. */
const MAX_WIDTH = 40;

/** Aligns cells that are escaped already. The first row has the headings. */
export function formatTable(rows: readonly (readonly string[])[], maxWidth: number = MAX_WIDTH): string {
  const widths = rows[0]!.map((_, column) =>
    Math.min(rows.reduce((width, row) => Math.max(width, row[column]?.length ?? 0), 0), maxWidth)
  );
  return rows.map((row) => row.map((cell, column) => cell.padEnd(widths[column]!)).join("  ").trimEnd()).join("\n");
}
