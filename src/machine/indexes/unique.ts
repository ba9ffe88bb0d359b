import type { IndexReader } from "../program.ts";
import { endOfPrefix } from "../../common/key_order.ts";
import { Refusal } from "../define/refusal.ts";
import { indexKeyIn, itemIn } from "./index_entry.ts";

/** See `IndexFunction`. */
export function splitUnique(entry: string): readonly [indexKey: string, id: string] {
  const [id, start] = itemIn(entry);
  return [entry.slice(0, start), id];
}

/**
 * Refuses an item's new entry if another item has its index key. An item that keeps its index key passes, so that a
 * duplicate from before the index was unique can still be edited.
 */
export function refuseDuplicate(reader: IndexReader, entry: string, collection: string, index: string): void {
  const start = indexKeyIn(entry);
  const scan = (start: string, end: string, limit: number) => reader.scan({ start, end, limit, reverse: false });
  const [first] = scan(start, endOfPrefix(start), 1);
  if (first === undefined || first === entry || scan(entry, `${entry}\0`, 1).length > 0) return;
  // If the index has lists of several lengths, longer ones start in the same way.
  const hasSameKey = (other: string): boolean => indexKeyIn(other) === start;
  if (!hasSameKey(first) && !scan(start, endOfPrefix(start), Infinity).some(hasSameKey)) return;
  const message = `another item of ${collection} has the same key in the unique index ${index}`;
  throw new Refusal({ code: "duplicate", collection, index }, message);
}
