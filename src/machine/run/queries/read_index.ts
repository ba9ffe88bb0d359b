import type { KeyRange, ReadSet } from "./read_set.ts";
import { Groups } from "../../../common/groups.ts";
import { isBefore } from "../../../common/key_order.ts";

/** Finds the readers that have read a given key, alone or in a range, without visiting the others. */
export class ReadIndex<Reader> {
  readonly #reads = new Map<Reader, ReadSet>();
  readonly #byKey = new Groups<Reader>();
  readonly #byRange = new Map<KeyRange, Reader>();
  /**
   * Ranges, grouped by the length of the prefix that all their keys share, and then by that prefix. Finding the ranges
   * of a key costs one lookup per length.
   */
  readonly #ranges = new Map<number, Groups<KeyRange>>();

  /** The reader must not be in the index. */
  add(reader: Reader, reads: ReadSet): void {
    this.#reads.set(reader, reads);
    for (const key of reads.keys) this.#byKey.add(key, reader);
    for (const range of reads.ranges) {
      const prefix = commonPrefix(range);
      if (!this.#ranges.has(prefix.length)) this.#ranges.set(prefix.length, new Groups());
      this.#ranges.get(prefix.length)!.add(prefix, range);
      this.#byRange.set(range, reader);
    }
  }

  remove(reader: Reader): void {
    const reads = this.#reads.get(reader);
    if (reads === undefined) return;
    this.#reads.delete(reader);
    for (const key of reads.keys) this.#byKey.remove(key, reader);
    for (const range of reads.ranges) {
      const prefix = commonPrefix(range);
      const groups = this.#ranges.get(prefix.length)!;
      groups.remove(prefix, range);
      if (groups.size === 0) this.#ranges.delete(prefix.length);
      this.#byRange.delete(range);
    }
  }

  /** A reader may appear several times. */
  readersOf(key: string): Reader[] {
    const readers = [...this.#byKey.get(key) ?? []];
    for (const [length, groups] of this.#ranges) {
      if (length > key.length) continue;
      for (const range of groups.get(key.slice(0, length)) ?? []) {
        if (!isBefore(key, range.start) && isBefore(key, range.end)) readers.push(this.#byRange.get(range)!);
      }
    }
    return readers;
  }
}

function commonPrefix({ start, end }: KeyRange): string {
  let length = 0;
  while (length < start.length && start[length] === end[length]) length++;
  return start.slice(0, length);
}
