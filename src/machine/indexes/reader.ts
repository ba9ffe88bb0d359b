import { isBefore, isPlainKey } from "../../common/key_order.ts";
import type { Bounds, IndexFunction, IndexReader } from "../program.ts";
import type { KeyRange, ReadSet } from "../run/queries/read_set.ts";
import type { IndexEntries } from "./layers.ts";

/** Returns the key that stands for an entry in a live query's read set. For `ALL_KEYS`, that is the key itself. */
export function watchedKey({ prefix, name }: IndexFunction, entry: string): string {
  // No row has such a key, because the name of a collection has no spaces.
  return name === "" ? entry : `${prefix.slice(0, -1)} ${name}${entry}`;
}

/** Reads an index for one call. `charge` counts an entry towards the call's limit. */
export class EntryReader implements IndexReader {
  constructor(
    private readonly index: IndexFunction,
    private readonly entries: IndexEntries,
    private readonly reads: ReadSet | undefined,
    private readonly charge: (entry: string) => void,
  ) {}

  scan(bounds: Bounds): readonly string[] {
    const { start, end, limit, reverse } = bounds;
    const range = this.#record(bounds);
    const found: string[] = [];
    if (limit === 0) return found;
    const stop = reverse ? start : end;
    const isPlain = isPlainKey(stop);
    for (const entry of reverse ? this.entries.scan("before", end) : this.entries.scan("from", start)) {
      if (isBefore(entry, stop, isPlain) === reverse) break;
      this.charge(entry);
      if (found.push(entry) < limit) continue;
      if (reverse) range.start = watchedKey(this.index, entry);
      else range.end = watchedKey(this.index, `${entry}\0`);
      break;
    }
    return found;
  }

  count(bounds: Bounds): number {
    this.#record(bounds);
    const count = this.entries.countBefore(bounds.end) - this.entries.countBefore(bounds.start);
    return Math.min(Math.max(count, 0), bounds.limit);
  }

  #record({ start, end }: Bounds): KeyRange {
    const range = { start: watchedKey(this.index, start), end: watchedKey(this.index, end) };
    this.reads?.ranges.push(range);
    this.charge(start);
    return range;
  }
}
