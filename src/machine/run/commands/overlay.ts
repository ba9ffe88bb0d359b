import type { Write } from "../../../store/operations.ts";
import type { Rows } from "../workspace.ts";
import type { Item } from "../../program.ts";
import { isBefore } from "../../../common/key_order.ts";
import { SortedMap } from "../../../common/sorted_map.ts";

/** The store as it will be after the earlier commands of an entry that is not chosen yet. */
export class Overlay implements Rows {
  /** A deleted key has `null`. */
  readonly #written = new Map<string, Write>();
  /** Only scans need the writes in order. */
  #sorted: SortedMap<Write> | undefined;

  constructor(private readonly rows: Rows) {}

  /** The number of keys that were written. */
  get size(): number {
    return this.#written.size;
  }

  add(writes: readonly Write[]): void {
    for (const write of writes) {
      this.#written.set(write[0], write);
      this.#sorted?.set(write[0], write);
    }
  }

  #inOrder(): SortedMap<Write> {
    if (this.#sorted !== undefined) return this.#sorted;
    const sorted = new SortedMap<Write>();
    for (const [key, write] of this.#written) sorted.set(key, write);
    return this.#sorted = sorted;
  }

  get(key: string): Item | undefined {
    const written = this.#written.get(key);
    return written === undefined ? this.rows.get(key) : exists(written) ? written : undefined;
  }

  from(start: string): Iterable<Item> {
    if (this.#written.size === 0) return this.rows.from(start);
    return this.#merge(this.rows.from(start), this.#inOrder().from(start), isBefore);
  }

  before(end: string): Iterable<Item> {
    return this.#merge(this.rows.before(end), this.#inOrder().before(end), (a, b) => isBefore(b, a));
  }

  *#merge(rows: Iterable<Item>, written: Generator<Write, void>, precedes: typeof isBefore): Generator<Item, void> {
    let next = written.next().value;
    for (const row of rows) {
      let isReplaced = false;
      for (; next && !precedes(row[0], next[0]); next = written.next().value) {
        isReplaced = next[0] === row[0];
        if (exists(next)) yield next;
      }
      if (!isReplaced) yield row;
    }
    for (; next; next = written.next().value) if (exists(next)) yield next;
  }
}

function exists(write: Write): write is readonly [string, string] {
  return write[1] !== null;
}
