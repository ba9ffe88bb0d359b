/** The map is copied once its deletions exceed its size by this many, so copying costs constant time per deletion. */
const DELETIONS_PER_COPY = 64;

/**
 * A long-lived map of short-lived entries. V8 replaces the table of a `Map` as entries come and go. Once a table is in
 * the old generation, so are its successors, and they keep their entries alive until a major collection. So this map
 * moves to a new `Map` regularly.
 */
export class InFlightMap<Key, Value> {
  #entries = new Map<Key, Value>();
  #deletions = 0;

  get size(): number {
    return this.#entries.size;
  }

  has(key: Key): boolean {
    return this.#entries.has(key);
  }

  get(key: Key): Value | undefined {
    return this.#entries.get(key);
  }

  set(key: Key, value: Value): void {
    this.#entries.set(key, value);
  }

  delete(key: Key): boolean {
    if (!this.#entries.delete(key)) return false;
    if (++this.#deletions > DELETIONS_PER_COPY + this.size) {
      this.#entries = new Map(this.#entries);
      this.#deletions = 0;
    }
    return true;
  }

  /** Skips entries that are deleted meanwhile, and may skip those that are added. */
  *values(): Generator<Value, void> {
    for (const key of this.#entries.keys()) if (this.#entries.has(key)) yield this.#entries.get(key)!;
  }
}
