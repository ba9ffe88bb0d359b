import { RowCache } from "./row_cache.ts";
import { SortedMap } from "../../common/sorted_map.ts";

/** Called with 1 for each item that is added and -1 for each that is removed. Returns its size. */
export type Account<Item> = (item: Item, sign: 1 | -1) => number;

/** A key's item before a write, its item after that, and the size of the latter. */
export interface Replacement<Item> {
  readonly key: string;
  readonly old: Item | undefined;
  readonly item: Item | undefined;
  readonly bytes: number;
  readonly revision: number;
}

/** A map of immutable items that tracks their size, and can undo its changes since the last commit. */
export class Table<Item> {
  #items: SortedMap<Item>;
  #replaced: Replacement<Item>[] = [];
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

  /** Returns all items in key order, in lists that later writes do not change. */
  copyInChunks(): Item[][] {
    return this.#items.copyInChunks();
  }

  /** What was set since the last commit, in order. */
  get replaced(): readonly Replacement<Item>[] {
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

  /** Like `withPrefix`, but later writes do not show. */
  copyWithPrefix(prefix: string): Item[] {
    return this.#items.toArray(prefix);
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

  /** Sets an item provisionally, or deletes it with `undefined`. Only the deletion of a row needs a `revision`. */
  set(key: string, item: Item | undefined, revision = 0): void {
    const old = this.put(key, item);
    if (old !== item) this.#replaced.push({ key, old, item, bytes: this.#addedBytes, revision });
  }

  /** Combines the replacements of each key into one, in the place of the first. */
  coalesce(): void {
    if (this.#replaced.length < 2) return;
    const byKey = new Map<string, Replacement<Item>>();
    for (const next of this.#replaced) {
      const earlier = byKey.get(next.key);
      byKey.set(next.key, earlier === undefined ? next : { ...next, old: earlier.old });
    }
    this.#replaced = [...byKey.values()];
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
    if (this.#replaced.length > 0) this.#replaced = [];
  }

  rollBack(): void {
    for (const { key, old } of this.#replaced.toReversed()) this.put(key, old);
    this.commit();
  }
}
