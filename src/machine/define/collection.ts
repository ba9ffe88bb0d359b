import { fromJson } from "../../common/json.ts";
import type { Collection, Key, Range } from "./collection_types.ts";
import type { Items } from "./items.ts";
import { encodeKey } from "./key_encoding.ts";
import type { ParsedItem } from "./parsed_item.ts";
import { toJson } from "./plain_json.ts";
import { boundsOf, refuseMissingPrefix, scanRange } from "./range.ts";

export interface ItemWriter {
  /** Replaces or deletes an item, with whatever depends on it. */
  write(id: string, text: string | null): void;
}

/** A collection as the machine's code sees it. */
export class StoredCollection implements Collection<Key, unknown> {
  readonly #items: Items;
  readonly #writer: ItemWriter;

  constructor(items: Items, writer: ItemWriter) {
    this.#items = items;
    this.#writer = writer;
  }

  #write(id: string, text: string | null): void {
    this.#items.keys.atomically(() => this.#writer.write(id, text));
  }

  get(key: Key): unknown {
    const text = this.#items.read(encodeKey(key));
    return text === null ? undefined : fromJson(text);
  }

  set(key: Key, value: unknown): void {
    const text = toJson(value);
    this.#write(encodeKey(key), text);
  }

  delete(key: Key): boolean {
    const id = encodeKey(key);
    const existed = this.#items.stored(id) !== null;
    if (existed) this.#write(id, null);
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
    const rows = scanRange(keys, prefix, range);
    const cache = items.openCache();
    return rows.map(([key, text]) => {
      const item = cache?.find(key)?.derived as ParsedItem | undefined;
      return item?.copy() ?? items.parse(cache, key, key.slice(prefix.length), text);
    });
  }
}
