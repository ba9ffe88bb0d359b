import type { Collection, Key, Range } from "./collection_types.ts";
import type { Items, ParsedItem } from "./items.ts";
import { encodeKey } from "./key_encoding.ts";
import { boundsOf, refuseMissingPrefix } from "./range.ts";
import { entryOf } from "../indexes/index_entry.ts";
import type { DeclaredCollection } from "./declaration.ts";
import { checkSchemas } from "./item_checks.ts";
import type { Misfit } from "./misfits.ts";

/** Throws if an item must not be stored. */
export type WriteCheck = (items: Items, id: string, text: string) => void;

/** A collection as the machine's code sees it. */
export class StoredCollection implements Collection<Key, unknown> {
  readonly #items: Items;
  readonly #check: WriteCheck | undefined;

  constructor(items: Items, check: WriteCheck | undefined) {
    this.#items = items;
    this.#check = check;
  }

  get(key: Key): unknown {
    const id = encodeKey(key);
    const text = this.#items.stored(id);
    return text === null ? undefined : this.#items.decode(id, text);
  }

  set(key: Key, value: unknown): void {
    const id = encodeKey(key);
    const text = this.#items.encode(id, value);
    this.#check?.(this.#items, id, text);
    this.#items.write(id, text);
  }

  delete(key: Key): boolean {
    const id = encodeKey(key);
    const existed = this.#items.stored(id) !== null;
    if (existed) this.#items.write(id, null);
    return existed;
  }

  count(range?: Range<Key>): number {
    refuseMissingPrefix(range);
    const { keys, prefix } = this.#items;
    return keys.count(boundsOf(prefix, range));
  }

  scan(range?: Range<Key>): [Key, unknown][] {
    refuseMissingPrefix(range);
    const items = this.#items;
    const { keys, prefix } = items;
    const { start, end, limit, reverse } = boundsOf(prefix, range);
    const rows = keys.scan(start, end, limit, reverse);
    const cache = items.openCache();
    return rows.map(([key, text]) => {
      const item = cache?.find(key)?.derived as ParsedItem | undefined;
      return item?.copy() ?? items.parse(cache, key, key.slice(prefix.length), text);
    });
  }
}

/**
 * Throws unless an item fits the schemas of its collection, and all its index functions work on it. One that throws
 * would close its index on every node. Returns the fields that the schemas ignore.
 */
export function checkItem(declared: DeclaredCollection, id: string, text: string): readonly Misfit[] {
  const ignored = checkSchemas(declared, id, text);
  for (const index of declared.indexes) entryOf(index, id, text);
  return ignored;
}
