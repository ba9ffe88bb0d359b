import { countUpTo, isPlainKey } from "./key_order.ts";

/** The size at which a leaf is split. */
const LEAF_SIZE = 256;

interface Leaf<Item> {
  keys: string[];
  items: Item[];
  hashes: number[];
}

/**
 * Where an item was found. If that place still has the item, so does the map.
 *
 * @internal
 */
export interface Place<Item> {
  readonly leaf: { readonly items: readonly Item[] };
  readonly index: number;
}

/**
 * A map in key order: a B-tree of two levels. Unlike `Map`, it never pauses to rehash a million keys.
 *
 * With `hashOf`, it adds up a hash of each item. It keeps the hashes, so that it need not read a replaced item again.
 */
export class SortedMap<Item> {
  readonly #leaves: Leaf<Item>[] = [{ keys: [], items: [], hashes: [] }];
  /** A lower bound on the keys of each leaf. */
  readonly #bounds: string[] = [""];
  #size = 0;
  #sum = 0;
  /**
   * The key of the last search, its leaf, how many keys of the leaf are at or before it, and whether it is one of
   * them. A write looks its key up several times.
   */
  #found: string | null = null;
  #leaf = 0;
  #count = 0;
  #isPresent = false;
  /** A Fenwick tree of the sizes of the leaves. `rank` builds it, and it is dropped when a leaf comes or goes. */
  #leafSizes: Int32Array | null = null;

  constructor(private readonly hashOf?: (item: Item) => number) {}

  get size(): number {
    return this.#size;
  }

  /** The sum of the hashes, as a 32-bit integer. */
  get sum(): number {
    return this.#sum;
  }

  get(key: string): Item | undefined {
    const { items } = this.#find(key);
    return this.#isPresent ? items[this.#count - 1] : undefined;
  }

  /** @internal If the key is absent, the place has another item, or none. */
  placeOf(key: string): Place<Item> {
    return { leaf: this.#find(key), index: this.#count - 1 };
  }

  set(key: string, item: Item): void {
    const leaf = this.#find(key);
    const { keys, items, hashes } = leaf;
    const hash = this.hashOf?.(item) ?? 0;
    this.#sum = this.#sum + hash | 0;
    if (this.#isPresent) {
      // The old item's copy of the key would otherwise stay in memory.
      keys[this.#count - 1] = key;
      items[this.#count - 1] = item;
      if (this.hashOf === undefined) return;
      this.#sum = this.#sum - hashes[this.#count - 1]! | 0;
      hashes[this.#count - 1] = hash;
      return;
    }
    if (this.#count === keys.length) {
      keys.push(key);
      items.push(item);
      if (this.hashOf) hashes.push(hash);
    } else {
      keys.splice(this.#count, 0, key);
      items.splice(this.#count, 0, item);
      if (this.hashOf) hashes.splice(this.#count, 0, hash);
    }
    this.#count++;
    this.#isPresent = true;
    this.#resize(1);
    if (keys.length >= LEAF_SIZE) this.#split(leaf);
  }

  delete(key: string): void {
    const { keys, items, hashes } = this.#find(key);
    if (!this.#isPresent) return;
    this.#isPresent = false;
    keys.splice(--this.#count, 1);
    items.splice(this.#count, 1);
    if (this.hashOf) this.#sum = this.#sum - hashes.splice(this.#count, 1)[0]! | 0;
    this.#resize(-1);
    if (keys.length > 0 || this.#leaf === 0) return;
    this.#leaves.splice(this.#leaf, 1);
    this.#bounds.splice(this.#leaf, 1);
    this.#found = this.#leafSizes = null;
  }

  /** Yields the items at and after a key. The map must not change meanwhile. */
  *from(key: string): Generator<Item, void> {
    this.#find(key);
    let index = this.#isPresent ? this.#count - 1 : this.#count;
    for (let leaf = this.#leaf; leaf < this.#leaves.length; leaf++, index = 0) {
      const { items } = this.#leaves[leaf]!;
      while (index < items.length) yield items[index++]!;
    }
  }

  /** Yields the items before a key, last first. The map must not change meanwhile. */
  *before(key: string): Generator<Item, void> {
    this.#find(key);
    let count = this.#isPresent ? this.#count - 1 : this.#count;
    for (let leaf = this.#leaf; leaf >= 0; leaf--, count = Infinity) {
      const { items } = this.#leaves[leaf]!;
      for (let index = Math.min(count, items.length) - 1; index >= 0; index--) yield items[index]!;
    }
  }

  /** Returns how many keys are at or before this one. */
  rank(key: string): number {
    this.#find(key);
    const sizes = this.#leafSizes ??= fenwickTree(this.#leaves.map(({ keys }) => keys.length));
    let rank = this.#count;
    for (let end = this.#leaf; end > 0; end &= end - 1) rank += sizes[end - 1]!;
    return rank;
  }

  /** Counts a key that the leaf of the last search has gained or lost. */
  #resize(change: 1 | -1): void {
    this.#size += change;
    const sizes = this.#leafSizes;
    if (sizes === null) return;
    for (let at = this.#leaf; at < sizes.length; at |= at + 1) sizes[at]! += change;
  }

  toArray(): Item[] {
    const all: Item[] = [];
    for (const { items } of this.#leaves) all.push(...items);
    return all;
  }

  #find(key: string): Leaf<Item> {
    const last = this.#found;
    if (key === last) return this.#leaves[this.#leaf]!;
    // The time limit of a command may end this search halfway.
    this.#found = null;
    const isPlain = isPlainKey(key);
    if (last === null || !isPlain || key < last || !this.#stepTo(key)) {
      this.#leaf = countUpTo(this.#bounds, key, isPlain) - 1;
      this.#count = countUpTo(this.#leaves[this.#leaf]!.keys, key, isPlain);
    }
    const leaf = this.#leaves[this.#leaf]!;
    this.#isPresent = this.#count > 0 && leaf.keys[this.#count - 1] === key;
    this.#found = key;
    return leaf;
  }

  /** Bulk work adds or replaces keys in order. Returns whether this one comes right after that of the last search. */
  #stepTo(key: string): boolean {
    const next = this.#leaves[this.#leaf]!.keys[this.#count];
    if (key === next) {
      this.#count++;
      return true;
    }
    const end = next ?? this.#bounds[this.#leaf + 1];
    return end === undefined || key < end;
  }

  /** Both halves are copies, which have no spare capacity. */
  #split(leaf: Leaf<Item>): void {
    const { keys, items, hashes } = leaf;
    const half = keys.length >> 1;
    const upper = { keys: keys.slice(half), items: items.slice(half), hashes: hashes.slice(half) };
    this.#leaves.splice(this.#leaf + 1, 0, upper);
    this.#bounds.splice(this.#leaf + 1, 0, keys[half]!);
    leaf.keys = keys.slice(0, half);
    leaf.items = items.slice(0, half);
    leaf.hashes = hashes.slice(0, half);
    this.#found = this.#leafSizes = null;
  }
}

function fenwickTree(values: readonly number[]): Int32Array {
  const tree = new Int32Array(values);
  for (let at = 0; at < tree.length; at++) {
    const parent = at | at + 1;
    if (parent < tree.length) tree[parent]! += tree[at]!;
  }
  return tree;
}
