// An entry of an index is "/", the index key, the item's ID, "!" and, if the item's key is a list, its length. The
// length tells apart two items whose entries differ only in where the index key ends.
import { fromJson } from "../../common/json.ts";
import { findNonJson, quoteJson } from "../../common/json_check.ts";
import type { Key } from "../define/collection_types.ts";
import { decodeKey, encodeIndexPart, encodeKey } from "../define/key_encoding.ts";
import { failureQuoting, machineFailure } from "../../store/refusals.ts";
import { synchronous } from "../define/calls.ts";
import type { IndexReader } from "../program.ts";
import { endOfPrefix } from "../../common/key_order.ts";
import { Refusal } from "../define/refusal.ts";

export const ENTRY_START = "/";
const MAX_ENTRY_LENGTH = 2048;
const MAX_SHOWN_PARTS = 100;

export interface DeclaredIndex {
  readonly name: string;
  /** `COLLECTION.INDEX`. */
  readonly fullName: string;
  readonly keyOf: (value: unknown, key: Key) => unknown;
  readonly isUnique: boolean;
  /** The hash of its source text. */
  readonly hash: number;
}

function isIndexPart(part: unknown): boolean {
  return typeof part === "string" || typeof part === "boolean" || Number.isFinite(part);
}

/** JSON would show a `Date` as text, and `NaN` as `null`. */
function describeInvalid(parts: unknown): string {
  const describe = (part: unknown): string => {
    const found = Array.isArray(part) ? "a list" : findNonJson(part, MAX_ENTRY_LENGTH);
    return typeof found === "string" ? found : quoteJson(part);
  };
  return Array.isArray(parts) ? `[${parts.slice(0, MAX_SHOWN_PARTS).map(describe).join(",")}]` : describe(parts);
}

/** Returns `null` for an item that the index leaves out. */
export function entryOf({ fullName, keyOf }: DeclaredIndex, id: string, text: string): string | null {
  const key = decodeKey(id);
  const length = Array.isArray(key) ? key.length : "";
  const parts = synchronous(`the index ${fullName}`, keyOf(fromJson(text), key), "write") ?? null;
  if (parts === null) return null;
  if (!Array.isArray(parts) || !parts.every(isIndexPart)) {
    throw failureQuoting(
      describeInvalid(parts),
      (it) =>
        `the index ${fullName} must return a list of text, finite numbers and booleans, ` +
        `or undefined to leave the item out, not ${it}`,
    );
  }
  // `+` would build a rope, which takes more memory.
  const entry = [ENTRY_START, encodeKey(parts, true, encodeIndexPart), id, "!", length].join("");
  if (entry.length <= MAX_ENTRY_LENGTH) return entry;
  throw machineFailure(
    `in the index ${fullName}, the key has ${entry.length} UTF-16 code units together with the item's, ` +
      `and ${MAX_ENTRY_LENGTH} is the limit: use a shorter one`,
  );
}

/** Returns the part of an entry before the item's ID. Items with the same index key have the same part. */
export function indexKeyIn(entry: string): string {
  return entry.slice(0, itemIn(entry)[1]);
}

/** Returns the ID of an entry's item, and where it starts. */
export function itemIn(entry: string): readonly [id: string, start: number] {
  const end = entry.lastIndexOf("!");
  const length = Number(entry.slice(end + 1));
  let separator = length === 0 ? end : end - 1;
  for (let parts = Math.max(length, 1); parts > 0; parts--) separator = entry.lastIndexOf("!", separator - 1);
  const start = Math.max(separator + 1, ENTRY_START.length);
  return [entry.slice(start, end), start];
}

/** See `IndexFunction`. */
export function splitUnique(entry: string): readonly [indexKey: string, id: string] {
  const [id, start] = itemIn(entry);
  return [entry.slice(0, start), id];
}

/** Returns the first two entries that have the index key of `entry`. */
export function entriesWithKeyOf(reader: IndexReader, entry: string): readonly string[] {
  const start = indexKeyIn(entry);
  const scan = (limit: number) => reader.scan({ start, end: endOfPrefix(start), limit, reverse: false });
  // If the index has lists of several lengths, longer ones start in the same way.
  const hasSameKey = (other: string): boolean => other === entry || indexKeyIn(other) === start;
  const found = scan(2);
  return found.every(hasSameKey) ? found : scan(Infinity).filter(hasSameKey).slice(0, 2);
}

/**
 * Refuses an item's new entry if another item has its index key. An item that keeps its index key passes, so that a
 * duplicate from before the index was unique can still be edited.
 */
export function refuseDuplicate(reader: IndexReader, entry: string, collection: string, index: string): void {
  const start = indexKeyIn(entry);
  const scan = (start: string, end: string) => reader.scan({ start, end, limit: 1, reverse: false });
  const [first] = scan(start, endOfPrefix(start));
  if (first === undefined || first === entry || scan(entry, `${entry}\0`).length > 0) return;
  if (entriesWithKeyOf(reader, entry).length === 0) return;
  const message = `another item of ${collection} has the same key in the unique index ${index}`;
  throw new Refusal({ code: "duplicate", collection, index }, message);
}
