// Selects one page of keys or leases.
import { compareKeys } from "../../common/key_order.ts";
import { valueBytes } from "../sizes.ts";
import type { Row } from "../steps.ts";
import { withValue } from "./row.ts";
import { RESTORES_KEY } from "../limits.ts";

/** The size of a page as JSON, unless it has a single item. It keeps the node's pause short. */
export const PAGE_BYTES = 500_000;

/** The size of the largest list that is not paged, as JSON. */
export const MAX_LIST_BYTES = 2_000_000;

/** The maximum length of `within`. */
export const MAX_PARTS = 128;

/** The fields of a `list` request that select rows. */
export interface Selection {
  readonly key: string;
  readonly prefix: boolean;
  readonly keysOnly?: boolean;
  readonly after?: string;
  readonly separator?: string;
  readonly within?: readonly (readonly [key: string, prefix: boolean])[];
  readonly limit?: number;
}

export interface Taken<Item> {
  readonly items: Item[];
  readonly bytes: number;
  /** The first item that was left out. */
  readonly next: Item | undefined;
}

export interface Listing extends Taken<Row> {
  /** Grows whenever the items change, or whether there is a next one. */
  readonly revision: number;
}

/** Takes items up to both limits, but at least one. */
export function take<Item>(source: Iterable<Item>, limit: number, maxBytes: number): Taken<Item> {
  const items: Item[] = [];
  let bytes = 0;
  for (const item of source) {
    if (items.length >= limit) return { items, bytes, next: item };
    const size = valueBytes(item) + 1;
    if (items.length > 0 && bytes + size > maxBytes) return { items, bytes, next: item };
    items.push(item);
    bytes += size;
  }
  return { items, bytes, next: undefined };
}

/** Returns a key up to the first separator that follows the prefix; `null` if there is none. */
export function folderOf(key: string, prefix: string, separator = ""): string | null {
  const at = separator === "" || !key.startsWith(prefix) ? -1 : key.indexOf(separator, prefix.length);
  return at < 0 ? null : key.slice(0, at + separator.length);
}

/** Returns whether `within` selects a key. */
export function isWithin(key: string, within: Selection["within"]): boolean {
  return within?.some(([part, prefix]) => prefix ? key.startsWith(part) : key === part) ?? true;
}

/** The UTF-16 unit that sorts last. */
const LAST_UNIT = "\udfff";

/** Yields the rows at and after a key, in key order. */
type Seek = (key: string) => Iterable<Row>;

/** Takes a page in time proportional to its size, however many keys precede it or lie in its folders. */
export function takeRows(seek: Seek, selection: Selection, maxBytes: number): Taken<Row> {
  const rows = selection.within && selection.prefix ? selectedParts(seek, selection) : selected(seek, selection);
  return take(rows, selection.limit ?? Infinity, maxBytes);
}

function* selectedParts(
  seek: Seek,
  { key: common, keysOnly = false, within = [], after, separator = "" }: Selection,
): Generator<Row, void> {
  const parts = within.some(([key, prefix]) => prefix && common.startsWith(key))
    ? [[common, true] as const]
    : within.filter(([key]) => key.startsWith(common)).sort(([a], [b]) => compareKeys(a, b));
  for (const [key, prefix] of parts) {
    // Parts may overlap, so each continues after the last row.
    for (const row of selected(seek, { key, prefix, keysOnly, separator, ...(after !== undefined && { after }) })) {
      after = row[0];
      yield row;
    }
  }
}

function* selected(seek: Seek, { key, prefix, keysOnly, after, separator }: Selection): Generator<Row, void> {
  let folder = after === undefined ? null : folderOf(after, key, separator);
  let start: string | null = after !== undefined && compareKeys(after, key) > 0 ? after : key;
  while (start !== null) {
    const rows = seek(start);
    start = null;
    for (const row of rows) {
      const [name] = row;
      if (prefix ? !name.startsWith(key) : name !== key) return;
      if (folder !== null && name.startsWith(folder)) {
        if (name[folder.length] === LAST_UNIT) continue;
        start = folder + LAST_UNIT;
        break;
      }
      if (name === after || name === RESTORES_KEY) continue;
      folder = folderOf(name, key, separator);
      yield keysOnly ? withValue(row, "") : row;
    }
  }
}

/** Returns a `Seek` over these rows, for `takeRows`. Sorts the array in place first. */
export function seekIn(rows: Row[]): Seek {
  rows.sort(([a], [b]) => compareKeys(a, b));
  // A selection asks for keys in ascending order, so each search continues where the previous one stopped.
  let at = 0;
  return function* (key) {
    while (at < rows.length && compareKeys(rows[at]![0], key) < 0) at++;
    for (; at < rows.length; at++) yield rows[at]!;
  };
}
