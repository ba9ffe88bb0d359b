import type { Bounds, IndexFunction, IndexReader, Keys } from "../program.ts";
import type { Key, Range } from "../define/collection_types.ts";
import type { Items, ParsedItem } from "../define/items.ts";
import { ENTRY_START, indexKeyIn, itemIn } from "./index_entry.ts";
import { boundsOf, refuseMissingPrefix } from "../define/range.ts";
import { decodeKey, encodeIndexPart, encodeKey } from "../define/key_encoding.ts";
import { endOfPrefix } from "../../common/key_order.ts";
import { machineFailure } from "../../store/refusals.ts";

/** Returns the entries of an index, or ends the call as `unavailable`. */
export function openIndex(keys: Keys, index: IndexFunction): IndexReader {
  const reader = keys.openIndex(index);
  // The caller may have no right to read the item, so it gets neither the key nor the error.
  if (reader === "failed") return keys.defer(`the index ${index.name} has failed: see paxos status`);
  if (reader !== "building") return reader;
  return keys.defer(`the index ${index.name} is being filled: try again later, and see paxos status`);
}

/** Returns an index as the machine's code sees it. Its functions need no `this`. */
export function indexView(items: Items, index: IndexFunction): object {
  return {
    scan: (range?: Range<Key>): [Key, unknown][] => scanItems(select(items, index, range)),
    count: (range?: Range<Key>): number => countItems(select(items, index, range)),
  };
}

/** A range of an index. `prefixEnd` is where the range's prefix ends in an entry. */
type Selection = Readonly<{ items: Items; fullName: string; reader: IndexReader; bounds: Bounds; prefixEnd: number }>;

function select(items: Items, index: IndexFunction, range?: Range<Key>): Selection {
  const { name: fullName } = index;
  refuseMissingPrefix(range);
  for (const bound of [range?.prefix, range?.from, range?.after, range?.before, range?.cursor]) {
    if (Array.isArray(bound ?? [])) continue;
    throw machineFailure(
      `a bound of the index ${fullName} must be a list that starts with the index key, ` +
        "as in { prefix: [email], cursor: [email, lastId] }",
    );
  }
  const reader = openIndex(items.keys, index);
  const prefix = encodeKey(range?.prefix ?? [], true, encodeIndexPart);
  const encodeCursor = (cursor: unknown): string => {
    const parts = encodeKey(cursor, false, encodeIndexPart);
    // Without the item's key, the next page would repeat this one.
    const isWhole = (cursor as unknown[]).length > keyLengthAt(reader, ENTRY_START + prefix);
    if (isWhole && parts.startsWith(prefix)) return parts + lengthSuffixAt(reader, ENTRY_START + parts);
    throw machineFailure(
      `a cursor of the index ${fullName} must start with the prefix, and be complete: ` +
        "give the index key and then the item's key, as in [email, lastId]",
    );
  };
  const bounds = boundsOf(ENTRY_START, range, encodeIndexPart, encodeCursor);
  return { items, fullName, reader, bounds, prefixEnd: ENTRY_START.length + prefix.length };
}

function checkPrefix({ fullName, prefixEnd }: Selection, idStart: number): void {
  if (idStart >= prefixEnd) return;
  // With lists of several lengths, an item's key would otherwise pass for a part of its index key.
  throw machineFailure(`the prefix is longer than a key of the index ${fullName}: give all keys the same length`);
}

function scanItems(selection: Selection): [Key, unknown][] {
  const { items, reader, bounds } = selection;
  const entries = reader.scan(bounds);
  const cache = items.openCache();
  return entries.map((entry) => {
    const hit = cache?.find(entry);
    if (hit === undefined) {
      const [id, idStart] = itemIn(entry);
      checkPrefix(selection, idStart);
      return items.parse(cache, entry, id, items.stored(id)!, idStart);
    }
    const item = hit.derived as ParsedItem;
    checkPrefix(selection, item.idStart);
    items.keys.noteRead(hit.key, hit.length);
    return item.copy();
  });
}

function countItems(selection: Selection): number {
  const { reader, bounds } = selection;
  for (const first of reader.scan({ ...bounds, limit: 1 })) checkPrefix(selection, itemIn(first)[1]);
  return reader.count(bounds);
}

function firstWith(reader: IndexReader, prefix: string): string | undefined {
  return reader.scan({ start: prefix, end: endOfPrefix(prefix), limit: 1, reverse: false })[0];
}

/** Returns the number of parts in the index keys with this prefix, or 0 if there are none. */
function keyLengthAt(reader: IndexReader, prefix: string): number {
  const entry = firstWith(reader, prefix);
  return entry === undefined ? 0 : indexKeyIn(entry).split("!").length - 1;
}

/**
 * Returns the suffix with the key's length for the entry with these parts, which may have been deleted. A cursor does
 * not say where its index key ends, so this is inferred from an entry that starts with the same parts. If there is no
 * such entry, the suffix does not affect the scan.
 */
function lengthSuffixAt(reader: IndexReader, parts: string): string {
  const start = `${parts}!`;
  const neighbour = firstWith(reader, start);
  if (neighbour === undefined) return "";
  const key = decodeKey(itemIn(neighbour)[0]);
  const furtherParts = neighbour.slice(start.length).split("!").length - 1;
  return Array.isArray(key) ? `!${key.length - furtherParts}` : "";
}
