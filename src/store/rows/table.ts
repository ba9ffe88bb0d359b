import { RowCache } from "./row_cache.ts";
import { SortedMap } from "../../common/sorted_map.ts";

/** Called with 1 for each item that is added and -1 for each that is removed. Returns its size. */
export type Account<Item> = (item: Item, sign: 1 | -1) => number;

/** A key's item before a revision, its item after that, and the size of the latter. */
export interface Replacement<Item> {
  readonly key: string;
  readonly revision: number;
  readonly old: Item | undefined;
  item: Item | undefined;
  bytes: number;
}

/** A map of immutable items that tracks their size, and can undo its changes since the last commit. */
export class Table<Item> {
  #items: SortedMap<Item>;
  #replaced: Replacement<Item>[] = [];
  /** The last of those for each key. */
  #latest = new Map<string, Replacement<Item>>();
  #list: readonly Item[] | null = null;
  #bytes = 0;
  /** The size of the item from the last `put`. */
  #addedBytes = 0;
  /** @internal */
  cache: RowCache<Item>;

  constructor(
    private readonly keyOf: (item: Item) => string,
    private readonly account: Account<Item>,
    private readonly hashOf: (item: Item) => number,
  ) {
    this.#items = new SortedMap(hashOf);
    this.cache = new RowCache(this.#items);
  }

  /** The sum of the hashes of all items. */
  get sum(): number {
    return this.#items.sum;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get size(): number {
    return this.#items.size;
  }

  /**
   * All items, in key order. It costs time in proportion to the table, unless nothing has changed since the
   * last call.
   */
  get list(): readonly Item[] {
    return this.#list ??= this.#items.toArray();
  }

  /** What was set since the last commit, in order. A key appears once for each revision that has set it. */
  get replaced(): readonly Readonly<Replacement<Item>>[] {
    return this.#replaced;
  }

  get(key: string): Item | undefined {
    return this.#items.get(key);
  }

  /** Returns the items at and after a key, in key order. The table must not change while they are read. */
  from(key: string): Iterable<Item> {
    return this.#items.from(key);
  }

  /** Like `from`, for the items before a key, last first. */
  before(key: string): Iterable<Item> {
    return this.#items.before(key);
  }

  *withPrefix(prefix: string): Iterable<Item> {
    for (const item of this.#items.from(prefix)) {
      if (!this.keyOf(item).startsWith(prefix)) return;
      yield item;
    }
  }

  /** Returns how many keys are at or before this one, without visiting them. */
  rank(key: string): number {
    return this.#items.rank(key);
  }

  /** Sets or deletes an item without accounting for it. */
  write(key: string, item: Item | undefined): void {
    if (item === undefined) this.#items.delete(key);
    else this.#items.set(this.keyOf(item), item);
  }

  /** Ends a series of direct calls of `write`. `bytes` is the new size of the table. */
  finishWrites(bytes: number): void {
    this.#bytes = bytes;
    this.#list = null;
  }

  /** Sets an item provisionally, or deletes it with `undefined`. Only rows need the `revision`. */
  set(key: string, item: Item | undefined, revision = 0): void {
    const old = this.put(key, item);
    if (old === item) return;
    const bytes = this.#addedBytes;
    const known = this.#latest.get(key);
    if (known?.revision === revision) return void Object.assign(known, { item, bytes });
    const replacement = { key, revision, old, item, bytes };
    this.#replaced.push(replacement);
    this.#latest.set(key, replacement);
  }

  /** Sets or deletes an item for good, and returns the previous one. */
  put(key: string, item: Item | undefined): Item | undefined {
    const old = this.get(key);
    if (old === item) return old;
    if (old !== undefined) this.#bytes -= this.account(old, -1);
    this.#addedBytes = item === undefined ? 0 : this.account(item, 1);
    this.#bytes += this.#addedBytes;
    this.write(key, item);
    this.#list = null;
    return old;
  }

  /** Replaces all items for good. */
  load(items: readonly Item[]): void {
    for (const item of this.list) this.account(item, -1);
    this.#items = new SortedMap(this.hashOf);
    this.cache = new RowCache(this.#items);
    for (const item of items) this.#items.set(this.keyOf(item), item);
    this.#list = null;
    this.#bytes = this.list.reduce((sum, item) => sum + this.account(item, 1), 0);
  }

  commit(): void {
    if (this.#replaced.length === 0) return;
    this.#replaced = [];
    this.#latest = new Map();
  }

  rollBack(): void {
    for (const { key, old } of this.#replaced.toReversed()) this.put(key, old);
    this.commit();
  }
}
