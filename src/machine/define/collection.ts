import { fromJson } from "../../common/json.ts";
import type { Collection, Key, Range } from "./collection_types.ts";
import type { Items, ParsedItem } from "./items.ts";
import { encodeKey } from "./key_encoding.ts";
import { toJson } from "./plain_json.ts";
import { boundsOf, refuseMissingPrefix, scanRange } from "./range.ts";
import type { IndexFunction, IndexReader } from "../program.ts";
import { failureQuoting } from "../../store/refusals.ts";
import { type DeclaredIndex, entryOf, refuseDuplicate } from "../indexes/index_entry.ts";
import { readerOrDefer } from "../indexes/index_view.ts";
import type { DeclaredCollection } from "./declaration.ts";
import { misfitOf } from "./item_schemas.ts";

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

/**
 * The items of a collection with its indexes and schemas, for one call. Every call opens all collections, and closures
 * would take several times as much memory as this class.
 */
export class IndexedItems implements ItemWriter {
  constructor(
    readonly items: Items,
    private readonly declared: DeclaredCollection,
    private readonly functions: ReadonlyMap<DeclaredIndex, IndexFunction>,
  ) {}

  open(index: DeclaredIndex): IndexReader {
    const { keys } = this.items;
    return readerOrDefer(keys, index.fullName, keys.openIndex(this.functions.get(index)!));
  }

  write(id: string, text: string | null): void {
    const { declared } = this;
    if (text !== null) {
      checkSchemas(declared, id, text);
      for (const index of declared.indexes) {
        // An item on which a function fails would close its index on every node.
        const entry = entryOf(index, id, text);
        if (entry !== null && index.isUnique) refuseDuplicate(this.open(index), entry, declared.name, index.name);
      }
    }
    this.items.write(id, text);
  }
}

/** Throws unless an item that is about to be stored fits the schemas of its collection. */
export function checkSchemas({ name, schemas }: DeclaredCollection, id: string, text: string): void {
  const misfit = schemas && misfitOf(schemas, id, text);
  if (misfit === null) return;
  const next = "correct the item or the schema";
  throw failureQuoting(misfit, (why) => `the item does not fit the schema of ${name}, because ${why}: ${next}`);
}
