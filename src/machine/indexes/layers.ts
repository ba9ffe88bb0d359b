import { isBefore } from "../../common/key_order.ts";
import { SortedMap } from "../../common/sorted_map.ts";
import { MARKER_PREFIX } from "../deploys/layout.ts";
import type { IndexFunction, IndexOutage, Keys } from "../program.ts";
import { MACHINE_PREFIX } from "../machine_keys.ts";
import type { Row } from "../../store/steps.ts";
import type { Table } from "../../store/rows/table.ts";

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

/** The indexes of a machine in one state of its items. */
export interface IndexSource {
  /** May run the machine's code. */
  open(index: IndexFunction): IndexEntries | IndexOutage;
}

/** Returns the key of the item whose entry depends on this row; `null` if the index has none. */
export function itemKeyOf({ prefix }: IndexFunction, key: string): string | null {
  // Each write asks for each index. All keys start alike, so one later character rules most of them out sooner.
  const at = MACHINE_PREFIX.length;
  if ((prefix.length <= at || key[at] === prefix[at]) && key.startsWith(prefix)) return key;
  const isMarker = key[at] === MARKER_PREFIX[at] && key.startsWith(MARKER_PREFIX);
  const marked = isMarker ? MACHINE_PREFIX + key.slice(MARKER_PREFIX.length) : null;
  return marked?.startsWith(prefix) ? marked : null;
}

/**
 * Shows the indexes as they are after some writes: those of a call, of an entry, or of recent entries. The time limit
 * may interrupt a scan anywhere, so a scan changes only these layers, which can be computed again.
 */
export class IndexOverlay implements IndexSource {
  readonly #written: string[];
  /** Each layer reflects the first `done` writes. It is removed while it changes, so an interruption discards it. */
  readonly #layers = new Map<IndexFunction, { readonly layer: IndexLayer; readonly done: number }>();

  /** `keys` must already show the writes to the `written` keys. */
  constructor(
    private readonly parent: IndexSource,
    private readonly keys: Pick<Keys, "peek">,
    written: Iterable<string> = [],
    private readonly onChange?: (old: IndexEntry, entry: IndexEntry) => void,
  ) {
    this.#written = [...written];
  }

  mark(key: string): void {
    this.#written.push(key);
  }

  open(index: IndexFunction): IndexEntries | IndexOutage {
    const below = this.parent.open(index);
    if (typeof below === "string" || this.#written.length === 0) return below;
    const { layer, done } = this.#layers.get(index) ?? { layer: new IndexLayer(below), done: 0 };
    if (done === this.#written.length) return layer;
    this.#layers.delete(index);
    const entryOf = index.open(this.keys);
    for (const key of new Set(this.#written.slice(done).map((key) => itemKeyOf(index, key)))) {
      if (key === null) continue;
      const text = this.keys.peek(key);
      let entry: IndexEntry;
      try {
        entry = text === null ? null : entryOf(key, text);
      } catch {
        entry = false;
      }
      const old = layer.put(key, entry);
      this.onChange?.(old, entry);
    }
    this.#layers.set(index, { layer, done: this.#written.length });
    return layer;
  }
}

// A collection is counted as a range of an index whose entries are the keys themselves. The layers then account for
// the writes that the store does not have yet.

export const ALL_KEYS: IndexFunction = { name: "", prefix: "", open: () => (key) => key };

export function keysOf(rows: Table<Row>): IndexEntries {
  return {
    failures: 0,
    entryOf: (key) => rows.get(key)?.[0] ?? null,
    countBefore: (bound) => countBefore(rows, bound),
    *scan(direction, start) {
      for (const [key] of rows[direction](start)) yield key;
    },
  };
}
