/** An insertion-ordered map of immutable items that tracks their size, and can undo its changes since the last commit. */
export class Table<Item> {
  /** A deleted item keeps its place as `undefined` until the commit, so that a rollback preserves the order. */
  #items = new Map<string, Item | undefined>();
  #replaced = new Map<string, Item | undefined>();
  #list: readonly Item[] | null = null;
  #bytes = 0;
  /** The order to roll back to, if `replaceAll` has changed it. */
  #order: readonly string[] | null = null;

  /** `account` is called with 1 for each item that is added and -1 for each that is removed, and returns its size. */
  constructor(private readonly account: (item: Item, sign: 1 | -1) => number) {}

  get bytes(): number {
    return this.#bytes;
  }

  /** The number of items after a commit or rollback. */
  get size(): number {
    return this.#items.size;
  }

  /** The items. The same array is returned until one changes. */
  get list(): readonly Item[] {
    return this.#list ??= [...this.#items.values()].filter((item) => item !== undefined);
  }

  /** The previous item of each key that changed since the last commit. */
  get replaced(): ReadonlyMap<string, Item | undefined> {
    return this.#replaced;
  }

  get(key: string): Item | undefined {
    return this.#items.get(key);
  }

  /** Sets an item, or deletes it with `undefined`. */
  set(key: string, item: Item | undefined): void {
    const old = this.#items.get(key);
    if (old === item) return;
    if (!this.#replaced.has(key)) this.#replaced.set(key, old);
    if (old !== undefined) this.#bytes -= this.account(old, -1);
    if (item !== undefined) this.#bytes += this.account(item, 1);
    this.#items.set(key, item);
    this.#list = null;
  }

  /** Replaces all items and their order, until a rollback. */
  replaceAll(items: readonly Item[], keyOf: (item: Item) => string): void {
    const keys = [...this.#items.keys()];
    this.#order ??= keys;
    for (const key of keys) this.set(key, undefined);
    for (const item of items) {
      this.set(keyOf(item), undefined);
      this.#items.delete(keyOf(item));
      this.set(keyOf(item), item);
    }
  }

  commit(): void {
    this.#order = null;
    if (this.#replaced.size === 0) return;
    for (const key of this.#replaced.keys()) if (this.#items.get(key) === undefined) this.#items.delete(key);
    this.#replaced = new Map();
  }

  rollBack(): void {
    for (const [key, old] of this.#replaced) this.set(key, old);
    if (this.#order !== null) {
      this.#items = new Map(this.#order.map((key) => [key, this.#items.get(key)]));
      this.#list = null;
    }
    this.commit();
  }

  /** Replaces all items. */
  load(items: readonly Item[], keyOf: (item: Item) => string): void {
    for (const item of this.list) this.account(item, -1);
    this.#items = new Map(items.map((item) => [keyOf(item), item]));
    this.#bytes = items.reduce((sum, item) => sum + this.account(item, 1), 0);
    this.#list = null;
  }
}
