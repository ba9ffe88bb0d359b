// One index on one node, or the check of a schema, which is an index without entries. C14 in safety.md rests on these
// invariants:
//
// - An item that is neither marked nor beyond the cursor has the entry that the function gives for it. A check may
//   skip an item that its proposer has checked.
// - Applying an entry only marks items, so it runs none of the machine's code.
// - Only `commit` changes the entries, and it never runs under the time limit.
import { describeThrown } from "../run/machine_errors.ts";
import { isBefore } from "../../common/key_order.ts";
import type { Row } from "../../store/steps.ts";
import type { Table } from "../../store/rows/table.ts";
import type { IndexFunction, Keys } from "../program.ts";
import { type IndexEntries, type IndexEntry, IndexLayer, IndexOverlay } from "./layers.ts";
import type { Misfit } from "../define/misfits.ts";
import { MAX_MISFITS, MisfitCounts } from "./misfit_counts.ts";
import { heapBytes } from "../../store/sizes.ts";

/** What an entry or an error takes in the heap, besides its text. */
const ENTRY_BYTES = 60;
const MAX_ERROR_LENGTH = 300;

/** An item whose entry must be computed. It has no row if it was deleted. */
export interface DueItem {
  readonly key: string;
  readonly row: Row | undefined;
  entry?: IndexEntry;
  error?: string;
  misfits?: readonly Misfit[];
}

export interface IndexFailure {
  /** The item on which the function has failed; `null` if the node lacks memory. */
  readonly key: string | null;
  readonly error: string;
}

export function describeIndexFailure(name: string, { key, error }: IndexFailure): string {
  return `the index ${name} ${key === null ? "has halted" : `has failed on ${key}`}: ${error}`;
}

export class DerivedIndex {
  /** An estimate of its memory. */
  bytes = 0;
  /** Why the index's entries were discarded. This stays set until it has been filled again. */
  halt: IndexFailure | null = null;
  /** Whether the item on which it has halted was written since. */
  mayBeRepaired = false;
  /** Set while a step such as `walk` has yet to give the items the shape that the function expects. */
  awaitsMigration = false;
  /** Set if such a step names the collection. A check then pauses, because it would probably reject every item. */
  awaitsWalk = false;
  /** The last version whose pending `each` it applies to the stored items. */
  convertedBy: number | undefined;
  /** Set while a scan runs the function. It stays set if the time limit interrupts that. */
  isComputing = false;
  /** Set if the marked items have exceeded a time limit. Scans then leave them to the slices. */
  isLagging = false;
  /** What a check has found. An item on which its function fails in another way has an error instead. */
  readonly misfits: MisfitCounts = new MisfitCounts();
  /** Set if the index is unique. */
  duplicates: Duplicates | undefined;
  #entries = new IndexLayer();
  readonly #marked = new Set<string>();
  readonly #errors = new Map<string, string>();
  /** The failed item that is being tried again. */
  #probed: string | undefined;
  /** The lowest key that is yet to be visited; `null` once the index is filled. */
  #cursor: string | null = null;
  #isPaused = false;
  /** The entries of marked items that scans have computed since the last commit. */
  #recent: IndexOverlay | null = null;
  /**
   * The entries that have come or gone since the last commit. It includes the changes that only a scan has computed.
   * Otherwise a live `count` would miss an item that leaves its range and returns before the commit.
   */
  #changed: string[] = [];
  readonly #keys: Pick<Keys, "peek"> = { peek: (key) => this.rows.get(key)?.[1] ?? null };

  constructor(readonly definition: IndexFunction, private readonly rows: Table<Row>, readonly isCheck = false) {
    this.#watchDuplicates();
    this.recompute();
  }

  get isPopulating(): boolean {
    if (this.isCheck && (this.awaitsWalk || this.#errors.size >= MAX_MISFITS)) return false;
    return this.#cursor !== null && !this.#isPaused;
  }

  /** Whether the function has returned for every item, apart from the marked ones. */
  get hasVisitedAll(): boolean {
    return this.#cursor === null && this.#errors.size === 0;
  }

  get hasWork(): boolean {
    return this.#marked.size > 0 || this.isPopulating;
  }

  get findsMisfits(): boolean {
    return this.isCheck || this.duplicates !== undefined;
  }

  /** The number of marked items. */
  get backlog(): number {
    return this.#marked.size;
  }

  get failure(): IndexFailure | null {
    if (this.halt !== null) return this.awaitsMigration && this.halt.key !== null ? null : this.halt;
    if (this.awaitsMigration || this.#errors.size === 0) return null;
    const [key, error] = this.#errors.entries().next().value!;
    return { key, error };
  }

  /** The number of items on which the function has thrown. */
  get failedItems(): number {
    return this.#errors.size;
  }

  /** Begins to visit all items. */
  recompute(): void {
    this.#isPaused = false;
    this.#cursor = this.definition.prefix;
    this.#endPopulatingIfDone();
  }

  /** Discards the entries, and does nothing until the next `recompute`. */
  stop(reason: IndexFailure): void {
    this.halt = reason;
    this.mayBeRepaired = this.isLagging = false;
    this.bytes = 0;
    this.#isPaused = true;
    this.#cursor = this.definition.prefix;
    this.#entries = new IndexLayer();
    this.#watchDuplicates();
    this.#recent = null;
    this.#marked.clear();
    this.#errors.clear();
    this.misfits.kinds.clear();
  }

  /** `isChecked` is set if the writer has checked the item against the same schemas. */
  mark(key: string, isChecked = false): void {
    if (key === this.halt?.key) this.mayBeRepaired = true;
    if (this.#cursor !== null && !isBefore(key, this.#cursor)) return;
    if (isChecked && this.isCheck && !this.#errors.has(key) && !this.misfits.has(key)) return;
    this.#marked.add(key);
    this.#recent?.mark(key);
    // The item's error is about its old shape. Clear it now, because the migration may end before the next slice.
    if (this.awaitsMigration) this.#setError(key, undefined);
  }

  /** Tries one failed item again, and the others only if that succeeds, because there may be very many. */
  retryFailed(): void {
    [this.#probed] = this.#errors.keys();
    if (this.#probed !== undefined) this.mark(this.#probed);
  }

  /** Returns the current entries of an index that is complete. Runs the function on the marked items. */
  open(): IndexEntries {
    if (this.#marked.size === 0) return this.#entries;
    this.#recent ??= new IndexOverlay({ open: () => this.#entries }, this.#keys, this.#marked, this.#noteChange);
    this.isComputing = true;
    try {
      return this.#recent.open(this.definition) as IndexEntries;
    } finally {
      this.isComputing = false;
    }
  }

  due(limit: number): DueItem[] {
    const items: DueItem[] = [];
    for (const key of this.#marked) {
      if (items.push({ key, row: this.rows.get(key) }) >= limit) return items;
    }
    for (const row of this.isPopulating ? this.rows.from(this.#cursor!) : []) {
      if (!row[0].startsWith(this.definition.prefix) || items.push({ key: row[0], row }) >= limit) break;
    }
    return items;
  }

  /** Runs the function on items as long as they `mayStart`. This writes only to `items`, so it may be interrupted. */
  compute(items: readonly DueItem[], mayStart: (position: number) => boolean): void {
    const entryOf = this.definition.open(this.#keys);
    for (let position = 0; position < items.length && mayStart(position); position++) {
      const item = items[position]!;
      try {
        item.entry = item.row === undefined ? null : entryOf(item.key, item.row[1]);
      } catch (error) {
        const { misfits } = Object(error);
        if (this.isCheck && misfits) item.misfits = misfits;
        else item.error = describeThrown(error).slice(0, MAX_ERROR_LENGTH).toWellFormed();
        item.entry = item.misfits ? null : false;
      }
    }
  }

  /** Stores the computed entries. Call it before the store changes again. Returns the entries that came or went. */
  commit(items: readonly DueItem[]): readonly string[] {
    let mustRecount = false;
    for (const { key, row, entry, error, misfits } of items) {
      if (entry === undefined) break;
      if (this.isCheck && this.misfits.set(key, misfits)) mustRecount = true;
      // A check has entries only for its errors, so it can usually save the lookup.
      const isAbsent = entry === null && this.isCheck && this.#entries.failures === 0;
      const old = isAbsent ? null : this.#entries.put(row?.[0] ?? key, entry);
      this.bytes += bytesOf(entry) - bytesOf(old);
      if (this.duplicates !== undefined && old !== entry) {
        this.duplicates.update(old);
        this.duplicates.update(entry);
      }
      if (entry === false || old === false) this.#setError(key, entry === false ? error : undefined);
      if (this.#cursor === null) this.#noteChange(old, entry);
      if (this.#marked.size === 0 || !this.#marked.delete(key)) this.#cursor = `${key}\0`;
    }
    if (mustRecount) this.recompute();
    this.#endPopulatingIfDone();
    this.#recent = null;
    this.#followProbe();
    if (this.#marked.size === 0) this.isLagging = false;
    return this.#changed.splice(0);
  }

  #watchDuplicates(): void {
    if (this.definition.splitUnique !== undefined) this.duplicates = new Duplicates(this.#entries, this.definition);
  }

  #followProbe(): void {
    if (this.#probed === undefined || this.#marked.has(this.#probed)) return;
    const hasRecovered = !this.#errors.has(this.#probed);
    this.#probed = undefined;
    for (const key of hasRecovered ? this.#errors.keys() : []) this.mark(key);
  }

  #setError(key: string, error: string | undefined): void {
    this.bytes += bytesOf(error ?? null) - bytesOf(this.#errors.get(key) ?? null);
    if (error === undefined) this.#errors.delete(key);
    else this.#errors.set(key, error);
  }

  readonly #noteChange = (old: IndexEntry, entry: IndexEntry): void => {
    if (old === entry) return;
    if (old) this.#changed.push(old);
    if (entry) this.#changed.push(entry);
  };

  #endPopulatingIfDone(): void {
    if (!this.isPopulating) return;
    const [next] = this.rows.from(this.#cursor!);
    if (!next?.[0].startsWith(this.definition.prefix)) this.#cursor = this.halt = null;
  }
}

function bytesOf(text: IndexEntry): number {
  return text === null ? 0 : ENTRY_BYTES + heapBytes(text || "");
}

/**
 * Tracks the keys of a unique index that several items have. `set` refuses such an item, but an index may become unique
 * later, or a restore may bring one.
 */
class Duplicates {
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
