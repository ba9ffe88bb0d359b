import type { Write } from "../entry.ts";
import { itemTooLarge, keyError, MAX_CALL_WEIGHT } from "../limits.ts";
import { RefusalError, REFUSALS } from "../refusals.ts";
import { OVERHEAD_BYTES } from "../store/changes.ts";
import { compareKeys } from "../store/key_order.ts";
import { SortedMap } from "../store/sorted_map.ts";
import type { Item, Keys } from "./program.ts";

/** What a call reads. */
export interface Rows {
  get(key: string): Item | undefined;
  /** Returns the items at and after a key, in key order. */
  from(key: string): Iterable<Item>;
}

/**
 * Collects the writes of one call as a transaction. User code never changes the store itself, so neither a stack
 * overflow nor a callback that runs later can leave it half written.
 */
export class Workspace implements Keys {
  /** The weight of what the call has read and written. */
  weight = 0;
  lacksTimers = false;
  /** See `Rules`. */
  hasBuiltIns = false;
  readonly #written = new Map<string, string | null>();
  /** The written items that exist. Only scans need them in order. */
  #sorted: SortedMap<Item> | undefined;
  /**
   * For the start of a scan, the last of the replaced rows that follow it. Removing the first item again and again thus
   * takes linear time.
   */
  #skips: Map<string, string> | undefined;

  constructor(
    private readonly rows: Rows,
    private readonly isWritable: boolean,
    private readonly maxWeight: number = MAX_CALL_WEIGHT,
  ) {}

  /** Leaves out the items that the call has both added and deleted, so the writes are no larger than the changes. */
  get writes(): Write[] {
    return [...this.#written].filter(([key, value]) => value !== null || this.rows.get(key) !== undefined);
  }

  get(key: string): string | null {
    const written = this.#written.get(key);
    const value = written === undefined ? this.rows.get(key)?.[1] ?? null : written;
    this.#count(key, value);
    return value;
  }

  set(key: string, value: string | null): void {
    if (!this.isWritable) throw new Error("only a command can change a collection: move the write into one");
    const problem = value === null ? null : keyError(key) ?? itemTooLarge({ key, value });
    if (problem !== null) throw new Error(problem);
    this.#count(key, value);
    this.#written.set(key, value);
    if (value === null) this.#sorted?.delete(key);
    else this.#sorted?.set(key, [key, value]);
  }

  scan(start: string, within: (key: string) => boolean, limit: number): readonly Item[] {
    const items: Item[] = [];
    this.#count(start, null);
    for (const row of this.rows.from(this.#skips?.get(start) ?? start)) {
      if (items.length >= limit || !within(row[0])) break;
      const isReplaced = this.#written.has(row[0]);
      this.#count(row[0], isReplaced ? null : row[1]);
      if (!isReplaced) items.push(row);
      else if (items.length === 0) (this.#skips ??= new Map()).set(start, row[0]);
    }
    if (this.#sorted === undefined) {
      this.#sorted = new SortedMap(() => 0);
      for (const [key, value] of this.#written) if (value !== null) this.#sorted.set(key, [key, value]);
    }
    const stored = items.length;
    for (const item of this.#sorted.from(start)) {
      if (items.length - stored >= limit || !within(item[0])) break;
      this.#count(item[0], item[1]);
      items.push(item);
    }
    return items.length === stored ? items : items.sort(([a], [b]) => compareKeys(a, b)).slice(0, limit);
  }

  #count(key: string, value: string | null): void {
    this.weight = Math.min(this.weight + key.length + (value?.length ?? 0) + OVERHEAD_BYTES, this.maxWeight);
    if (this.weight === this.maxWeight) throw new RefusalError(REFUSALS.callTooLarge(this.maxWeight));
  }
}
