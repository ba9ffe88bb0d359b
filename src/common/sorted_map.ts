import { compareKeys, countUpTo, isPlainKey, sharedLength } from "./key_order.ts";

/** The size at which a leaf is split. */
const LEAF_SIZE = 256;

interface Leaf<Item> {
  keys: string[];
  items: Item[];
  /**
   * For each key, its `headOf` plus the unsigned hash of its item. A search compares these numbers, because reading a
   * key is usually a cache miss. Sharing a number with the hash costs no memory, so a map without hashes
   * has no marks.
   */
  marks: number[];
  /** The length of the prefix that all keys between the leaf's bounds have. */
  shared: number;
}

const HASH_RANGE = 2 ** 32;
/** A head has three characters of seven bits, which is what a number holds besides the hash. */
const HEAD = { length: 3, maxUnit: 127 };

/** Returns a multiple of `HASH_RANGE` for the characters from `start` on. A later key never has a lower one. */
function headOf(key: string, start: number): number {
  let head = 0;
  let end = key.length;
  for (let at = start; at < start + HEAD.length; at++) {
    const unit = at < end ? Math.min(key.charCodeAt(at), HEAD.maxUnit) : 0;
    // The order of two higher units is lost, so the units after them must not count.
    if (unit === HEAD.maxUnit) end = 0;
    head = head * (HEAD.maxUnit + 1) + unit;
  }
  return head * HASH_RANGE;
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
  readonly #leaves: Leaf<Item>[] = [{ keys: [], items: [], marks: [], shared: 0 }];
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
    const { keys, items, marks } = leaf;
    const hash = (this.hashOf?.(item) ?? 0) >>> 0;
    this.#sum = this.#sum + hash | 0;
    if (this.#isPresent) {
      // The old item's copy of the key would otherwise stay in memory.
      keys[this.#count - 1] = key;
      items[this.#count - 1] = item;
      if (this.hashOf === undefined) return;
      const oldHash = marks[this.#count - 1]! >>> 0;
      this.#sum = this.#sum - oldHash | 0;
      marks[this.#count - 1]! += hash - oldHash;
      return;
    }
    const mark = headOf(key, leaf.shared) + hash;
    if (this.#count === keys.length) {
      keys.push(key);
      items.push(item);
      if (this.hashOf) marks.push(mark);
    } else {
      keys.splice(this.#count, 0, key);
      items.splice(this.#count, 0, item);
      if (this.hashOf) marks.splice(this.#count, 0, mark);
    }
    this.#count++;
    this.#isPresent = true;
    this.#resize(1);
    if (keys.length >= LEAF_SIZE) this.#split(leaf);
  }

  delete(key: string): void {
    const { keys, items, marks } = this.#find(key);
    if (!this.#isPresent) return;
    this.#isPresent = false;
    keys.splice(--this.#count, 1);
    items.splice(this.#count, 1);
    if (this.hashOf) this.#sum = this.#sum - (marks.splice(this.#count, 1)[0]! >>> 0) | 0;
    this.#resize(-1);
    if (keys.length > 0 || this.#leaf === 0) return;
    this.#leaves.splice(this.#leaf, 1);
    this.#bounds.splice(this.#leaf, 1);
    this.#renewHeads(this.#leaf - 1);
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

  /** Returns all items, in lists that later writes do not change. For a large map, that is far faster than one list. */
  copyInChunks(): Item[][] {
    return this.#leaves.map(({ items }) => items.slice());
  }

  /** Returns the items whose keys have a prefix. It copies whole leaves, and reads only a few of their keys. */
  toArray(prefix: string = ""): Item[] {
    this.#find(prefix);
    const all: Item[] = [];
    let start = this.#isPresent ? this.#count - 1 : this.#count;
    for (let leaf = this.#leaf; leaf < this.#leaves.length; leaf++, start = 0) {
      const { keys, items } = this.#leaves[leaf]!;
      let end = keys.length;
      while (end > start && !keys[end - 1]!.startsWith(prefix)) end--;
      all.push(...items.slice(start, end));
      if (end < keys.length) break;
    }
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
      this.#searchLeaf(key, isPlain);
    }
    this.#found = key;
    return this.#leaves[this.#leaf]!;
  }

  #searchLeaf(key: string, isPlain: boolean): void {
    const { keys, marks, shared } = this.#leaves[this.#leaf]!;
    if (this.hashOf === undefined) {
      this.#count = countUpTo(keys, key, isPlain);
      this.#isPresent = this.#count > 0 && keys[this.#count - 1] === key;
      return;
    }
    const head = headOf(key, shared);
    let low = 0;
    for (let high = marks.length; low < high;) {
      const middle = (low + high) >> 1;
      const offset = marks[middle]! - head;
      const isTie = offset >= 0 && offset < HASH_RANGE;
      if (!isTie ? offset < 0 : isPlain ? keys[middle]! <= key : compareKeys(keys[middle]!, key) <= 0) low = middle + 1;
      else high = middle;
    }
    this.#count = low;
    this.#isPresent = low > 0 && marks[low - 1]! >= head && keys[low - 1] === key;
  }

  /** Bulk work adds or replaces keys in order. Returns whether this one comes right after that of the last search. */
  #stepTo(key: string): boolean {
    // Unlike the next key, the bound is probably in the CPU's cache.
    const bound = this.#bounds[this.#leaf + 1];
    if (bound !== undefined && key >= bound) return false;
    const next = this.#leaves[this.#leaf]!.keys[this.#count];
    this.#isPresent = key === next;
    if (this.#isPresent) {
      this.#count++;
      return true;
    }
    return next === undefined || key < next;
  }

  /** Both halves are copies, which have no spare capacity. */
  #split(leaf: Leaf<Item>): void {
    const { keys, items, marks, shared } = leaf;
    const half = keys.length >> 1;
    const upper = { keys: keys.slice(half), items: items.slice(half), marks: marks.slice(half), shared };
    this.#leaves.splice(this.#leaf + 1, 0, upper);
    this.#bounds.splice(this.#leaf + 1, 0, keys[half]!);
    leaf.keys = keys.slice(0, half);
    leaf.items = items.slice(0, half);
    leaf.marks = marks.slice(0, half);
    this.#renewHeads(this.#leaf);
    this.#renewHeads(this.#leaf + 1);
    this.#found = this.#leafSizes = null;
  }

  /** Call this when a bound of the leaf has changed. */
  #renewHeads(index: number): void {
    const leaf = this.#leaves[index]!;
    const shared = sharedLength(this.#bounds[index]!, this.#bounds[index + 1] ?? "");
    if (shared === leaf.shared) return;
    leaf.shared = shared;
    leaf.marks.forEach((mark, at, marks) => marks[at] = headOf(leaf.keys[at]!, shared) + (mark >>> 0));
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
