import type { Place, SortedMap } from "../../common/sorted_map.ts";

const MAX_CACHE_BYTES = 64_000_000;
/** What a slot takes in the heap, besides its texts and what was derived from its row. */
const SLOT_BYTES = 200;
/**
 * Of each `period` misses, the first `added` add their rows, so rows that are read once or keep changing seldom pay for
 * that. Adding them in runs keeps neighbours together in memory.
 */
const MISSES = { period: 1024, added: 64 };
/** After this many misses in a row, a scan stops looking, so that data which does not fit is read as fast as ever. */
const MAX_STREAK = 4;
/** A full cache starts over after this many misses per slot. */
const MISSES_PER_RESET = 128;

/** What a reader has derived from the row with this key. `length` is that of the key and the value together. */
type CachedRow = Readonly<{ key: string; length: number; derived: unknown }>;

interface Slot extends CachedRow, Place<unknown> {
  readonly name: string;
  /** `null` once the row has changed. */
  row: unknown;
  readonly bytes: number;
  /** The slot that a scan has last asked for after this one. Following it is much faster than a lookup. */
  next: Slot | undefined;
}

/**
 * Keeps what scans have derived from rows, such as parsed items, under names that the reader chooses. Writes cost
 * nothing, because each hit checks that the table still has the row. That also makes it safe for the time limit to
 * interrupt any method.
 *
 * @internal
 */
export class RowCache<Item> {
  /** An estimate of its memory, which errs on the high side. */
  bytes = 0;
  #maxBytes = MAX_CACHE_BYTES;
  #scopes = new Map<string, Map<string, Slot>>();
  #size = 0;
  #misses = 0;
  /** The state of the current scan. */
  #slots = new Map<string, Slot>();
  #last: Slot | undefined;
  #streak = 0;

  constructor(private readonly rows: SortedMap<Item>) {}

  /** Whether the reader should `add` the row that it has just failed to find. */
  get wantsRow(): boolean {
    return this.#misses % MISSES.period < MISSES.added && this.bytes < this.#maxBytes;
  }

  resize(maxBytes: number): void {
    this.#maxBytes = Math.min(maxBytes, MAX_CACHE_BYTES);
    // The slack keeps a full cache from being emptied whenever its limit varies a little.
    if (this.bytes > 1.5 * this.#maxBytes) this.#reset();
  }

  /** Begins a scan. Within a scope, a name must always stand for the same key. */
  begin(scope: string): void {
    if (this.bytes >= this.#maxBytes && this.#misses > MISSES_PER_RESET * this.#size + MISSES.period) this.#reset();
    if (!this.#scopes.has(scope)) this.#scopes.set(scope, new Map());
    this.#slots = this.#scopes.get(scope)!;
    this.#last = undefined;
    this.#streak = 0;
  }

  find(name: string): CachedRow | undefined {
    let slot = this.#last?.next;
    if (slot?.name !== name) slot = this.#streak < MAX_STREAK || this.wantsRow ? this.#slots.get(name) : undefined;
    if (slot && (slot.leaf.items[slot.index] === slot.row || this.#hasMoved(slot))) return this.#visit(slot);
    this.#streak++;
    this.#misses++;
  }

  /** `key` must exist. `bytes` must include the name, the key and the row, which may outlive the table's. */
  add(name: string, key: string, length: number, derived: unknown, bytes: number): void {
    const { leaf, index } = this.rows.placeOf(key);
    const row = leaf.items[index];
    const slot = { name, key, length, derived, row, leaf, index, bytes: bytes + SLOT_BYTES, next: undefined };
    const old = this.#slots.get(name);
    this.bytes += slot.bytes - (old?.bytes ?? 0);
    this.#size += Number(old === undefined);
    // Other slots may point to the old one, so it is reused.
    if (old !== undefined) Object.assign(old, slot);
    else this.#slots.set(name, slot);
    // Only the misses of a full cache count towards a reset.
    this.#misses %= MISSES.period;
    this.#visit(old ?? slot);
  }

  #visit(slot: Slot): Slot {
    if (this.#last !== undefined) this.#last.next = slot;
    this.#streak = 0;
    return this.#last = slot;
  }

  /** Returns whether the table has the row in another place, as after its neighbours have come or gone. */
  #hasMoved(slot: Slot): boolean {
    if (slot.row === null) return false;
    const { leaf, index } = Object.assign(slot, this.rows.placeOf(slot.key));
    if (leaf.items[index] !== slot.row) slot.row = null;
    return slot.row !== null;
  }

  #reset(): void {
    this.#scopes = new Map();
    this.#slots = new Map();
    this.#last = undefined;
    this.bytes = this.#size = this.#misses = 0;
  }
}
