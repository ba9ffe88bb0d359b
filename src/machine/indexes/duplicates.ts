import type { IndexFunction } from "../program.ts";
import type { IndexEntries, IndexEntry } from "./layer.ts";

/**
 * Tracks the keys of a unique index that several items have. `set` refuses such an item, but a node with another file,
 * a migration, a repair or a restore can store one.
 */
export class Duplicates {
  readonly #keys = new Set<string>();

  constructor(private readonly entries: IndexEntries, private readonly index: IndexFunction) {}

  get size(): number {
    return this.#keys.size;
  }

  /** The keys in the store of two items that share an index key. */
  get example(): readonly string[] {
    const [key] = this.#keys;
    return key === undefined ? [] : this.#firstTwo(key).map((entry) => this.index.prefix + this.#split(entry)[1]);
  }

  /** Call this after an entry has come or gone. */
  update(entry: IndexEntry): void {
    if (!entry) return;
    const [key] = this.#split(entry);
    if (this.#firstTwo(key).length > 1) this.#keys.add(key);
    else this.#keys.delete(key);
  }

  #split(entry: string): readonly [indexKey: string, id: string] {
    return this.index.splitUnique!(entry);
  }

  #firstTwo(key: string): string[] {
    const found: string[] = [];
    for (const entry of this.entries.scan("from", key)) {
      // A longer index key may start with this one.
      if (!entry.startsWith(key) || (this.#split(entry)[0] === key && found.push(entry) === 2)) break;
    }
    return found;
  }
}
