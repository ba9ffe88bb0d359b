import { isBefore } from "../../common/key_order.ts";
import { SortedMap } from "../../common/sorted_map.ts";

type Direction = "from" | "before";

/** An item's entry: `null` if the item is absent or left out, and `false` if the machine's code has failed on it. */
export type IndexEntry = string | null | false;

/** One index in one state of its items. */
export interface IndexEntries {
  /** The number of items on which the machine's code has failed. */
  readonly failures: number;
  entryOf(key: string): IndexEntry;
  countBefore(bound: string): number;
  scan(direction: Direction, start: string): Iterable<string>;
}

export function countBefore(map: Pick<SortedMap<unknown>, "get" | "rank">, bound: string): number {
  return map.rank(bound) - Number(map.get(bound) !== undefined);
}

/** The entries of an index, or the changes to those of a `parent`, which must stay as it is meanwhile. */
export class IndexLayer implements IndexEntries {
  failures: number;
  /** With this map, removing an entry runs no code on the item's old value. */
  readonly #byKey = new SortedMap<IndexEntry>();
  readonly #added = new SortedMap<string>();
  /** The parent's entries for the items in this layer. It only grows. */
  readonly #hidden = new SortedMap<true>();
  /**
   * Maps the start of a scan to the last of the consecutive hidden entries there. Later scans skip those, so a call
   * that keeps removing the first entry, as from a queue, takes linear time.
   */
  readonly #skips = new Map<string, string>();

  constructor(private readonly parent?: IndexEntries) {
    this.failures = parent?.failures ?? 0;
  }

  entryOf(key: string): IndexEntry {
    const own = this.#byKey.get(key);
    return own === undefined ? this.parent?.entryOf(key) ?? null : own;
  }

  /** Returns the item's previous entry. */
  put(key: string, entry: IndexEntry): IndexEntry {
    const own = this.#byKey.get(key);
    const isOwn = own !== undefined;
    const old = isOwn ? own : this.parent?.entryOf(key) ?? null;
    if (old === entry) {
      // Store the new row's key string, because the replaced row's copy would otherwise stay in memory.
      if (isOwn) this.#byKey.set(key, old);
      return old;
    }
    if (old && isOwn) this.#added.delete(old);
    else if (old) this.#hidden.set(old, true);
    if (entry) this.#added.set(entry, entry);
    this.failures += Number(entry === false) - Number(old === false);
    if (entry === null && this.parent === undefined) this.#byKey.delete(key);
    else this.#byKey.set(key, entry);
    return old;
  }

  countBefore(bound: string): number {
    return (this.parent?.countBefore(bound) ?? 0) + countBefore(this.#added, bound) - countBefore(this.#hidden, bound);
  }

  scan(direction: Direction, start: string): Iterable<string> {
    return this.parent === undefined ? this.#added[direction](start) : this.#merge(this.parent, direction, start);
  }

  *#merge(parent: IndexEntries, direction: Direction, start: string): Generator<string, void> {
    const added = this.#added[direction](start);
    let next = added.next().value;
    let isAtStart = true;
    for (const entry of parent.scan(direction, this.#skips.get(direction + start) ?? start)) {
      if (this.#hidden.get(entry)) {
        if (isAtStart) this.#skips.set(direction + start, entry);
        continue;
      }
      isAtStart = false;
      for (; next && isBefore(next, entry) === (direction === "from"); next = added.next().value) yield next;
      yield entry;
    }
    for (; next; next = added.next().value) yield next;
  }
}
