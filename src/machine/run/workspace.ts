import { compareKeys, isBefore, isPlainKey } from "../../common/key_order.ts";
import type { Write } from "../../store/operations.ts";
import { itemTooLarge, keyError, MAX_CALL_WEIGHT } from "../../store/limits.ts";
import { failureQuoting, machineFailure, RefusalError, REFUSALS } from "../../store/refusals.ts";
import { OVERHEAD_BYTES } from "../../store/rows/changes.ts";
import type { Contents } from "../../store/rows/contents.ts";
import { SortedMap } from "../../common/sorted_map.ts";
import type {
  Bounds,
  IndexFunction,
  IndexOutage,
  IndexReader,
  Item,
  ItemCache,
  Keys,
  Program,
  Verdict,
} from "../program.ts";
import { LAYOUT_KEY } from "../machine_keys.ts";
import type { Call } from "./call.ts";
import type { ReadSet } from "./queries/read_set.ts";
import { ALL_KEYS, IndexOverlay, type IndexSource } from "../indexes/layers.ts";
import { EntryReader } from "../indexes/reader.ts";
import { valueBytes } from "../../store/sizes.ts";

/** What a call reads. */
export interface Rows {
  readonly cache?: ItemCache | undefined;
  get(key: string): Item | undefined;
  /** Returns the items at and after a key, in key order. */
  from(key: string): Iterable<Item>;
  /** Returns the items before a key, last first. */
  before(key: string): Iterable<Item>;
}

/** Where a page of a migration ends. Each limit leaves space in the call for one more item of the largest size. */
const PAGE = { writtenWeight: 60_000, writtenBytes: 180_000, weight: 1_000_000 };
/** The limits of `scanAhead`. It reads ahead only a few short items, so that they cannot reach a call's limit. */
const AHEAD = { items: 32, length: 1000 };

/**
 * Collects the writes of one call as a transaction. User code never changes the store itself, so neither a stack
 * overflow nor a callback that runs later can leave it half written.
 */
export class Workspace implements Keys {
  /** The weight of what the call has read and written. */
  weight = 0;
  hasSpace = false;
  dataVersion = 1;
  unlisted: Keys["unlisted"];
  /** The indexes of `rows`. They must be set before the machine's code runs, because `count` uses them too. */
  indexes: IndexSource | undefined;
  /** Set for a query: what `rows` belongs to. */
  contents: Contents | undefined;
  /** Lets the node end a page of a migration sooner. */
  endsPage: ((writes: number) => boolean) | undefined;
  /**
   * Lets a migration's page grow beyond `PAGE.writtenWeight`, until its writes have this many bytes as JSON. That
   * weight is a cautious limit, because it counts string lengths, which may be a third of the size in bytes.
   */
  pageBytes = 0;
  /** Set for a migration. It knows nothing of the call's writes. */
  storedVerdictOn: Keys["verdictOn"] | undefined;
  /** Set for a live query. */
  reads: ReadSet | undefined;
  /** The layout row, if a query's caller has it at hand. Every call reads it, which would double a query's lookups. */
  layoutRow: string | undefined;
  /** The indexes including this call's writes. Created when the call first reads an index. */
  #ownIndexes: IndexOverlay | undefined;
  #writtenWeight = 0;
  #writtenBytes = 0;
  /** The highest written key. Only `scanAhead` needs it. */
  #highest: string | undefined;
  #deferral: RefusalError | undefined;
  /** Set once `run` has returned. */
  #ended: Call | undefined;
  #onLateUse: Program["onLateUse"];
  /** All late uses throw the same error, so that a loop of them is reported once. */
  #lateUse: Error | undefined;
  readonly #written = new Map<string, string | null>();
  /** The written items that exist. Only scans need them in order. */
  #sorted: SortedMap<Item> | undefined;
  /**
   * Maps the direction and start of a scan to the last of the leading rows that this call has overwritten or deleted.
   * The next such scan resumes there, so removing the first item again and again takes linear time.
   */
  #skips: Map<string, string> | undefined;
  /** During `atomically`, what each write has replaced in `#written`. */
  #undoLog: { readonly key: string; readonly old: string | null | undefined }[] | undefined;

  constructor(
    private readonly rows: Rows,
    private readonly isWritable: boolean,
    private readonly maxWeight: number = MAX_CALL_WEIGHT,
  ) {}

  /** Sets what every call of the machine needs. */
  prepare(indexes: IndexSource, dataVersion: number): this {
    this.indexes = indexes;
    this.dataVersion = dataVersion;
    return this;
  }

  /** The cache knows nothing of a command's own writes. */
  get cache(): ItemCache | undefined {
    return this.isWritable ? undefined : this.rows.cache;
  }

  /** Leaves out the items that the call has both added and deleted, so the writes are no larger than the changes. */
  get writes(): Write[] {
    const writes: Write[] = [];
    for (const write of this.#written) {
      if (write[1] !== null || this.rows.get(write[0]) !== undefined) writes.push(write);
    }
    return writes;
  }

  peek(key: string): string | null {
    this.reads?.keys.add(key);
    if (this.layoutRow !== undefined && key === LAYOUT_KEY) return this.layoutRow;
    // Even an empty map would hash the key.
    const written = this.#written.size === 0 ? undefined : this.#written.get(key);
    return written === undefined ? this.rows.get(key)?.[1] ?? null : written;
  }

  get(key: string): string | null {
    const value = this.peek(key);
    this.#charge(key.length + (value?.length ?? 0));
    return value;
  }

  noteRead(key: string, length: number): void {
    this.reads?.keys.add(key);
    this.#charge(length);
  }

  set(key: string, value: string | null): void {
    this.#refuseIfEnded();
    if (!this.isWritable) throw machineFailure("only a command can change a collection: move the write into one");
    const problem = value === null ? null : keyError(key) ?? itemTooLarge({ key, value });
    if (problem !== null) throw failureQuoting(key, (shown) => problem.replace(key, () => shown));
    const length = key.length + (value?.length ?? 0);
    this.#charge(length);
    this.#writtenWeight += length + OVERHEAD_BYTES;
    if (this.pageBytes > 0) this.#writtenBytes += valueBytes([key, value]) + OVERHEAD_BYTES;
    this.#ownIndexes?.mark(key);
    this.#undoLog?.push({ key, old: this.#written.get(key) });
    if (this.#highest !== undefined && isBefore(this.#highest, key)) this.#highest = key;
    // The stack may overflow anywhere. A sorted map that is half changed is then dropped, and the write has no effect.
    const sorted = this.#sorted;
    this.#sorted = undefined;
    if (value === null) sorted?.delete(key);
    else sorted?.set(key, [key, value]);
    this.#written.set(key, value);
    this.#sorted = sorted;
  }

  atomically(write: () => void): void {
    const outer = this.#undoLog;
    this.#undoLog = [];
    try {
      write();
    } catch (error) {
      // The error may be a stack overflow, so the undo must need less stack than the writes did.
      while (this.#undoLog.length > 0) {
        const { key, old } = this.#undoLog.pop()!;
        if (old === undefined) this.#written.delete(key);
        else this.#written.set(key, old);
        this.#sorted = this.#skips = undefined;
      }
      throw error;
    } finally {
      this.#undoLog = outer;
    }
  }

  scan(start: string, end: string, limit = Infinity, reverse = false): readonly Item[] {
    // The range is recorded first, because the query may catch an error of the scan.
    const range = { start, end };
    this.reads?.ranges.push(range);
    const items = reverse ? this.#scan("before", end, start, limit) : this.#scan("from", start, end, limit);
    if (limit === 0 || items.length < limit) return items;
    if (reverse) range.start = items.at(-1)![0];
    else range.end = `${items.at(-1)![0]}\0`;
    return items;
  }

  scanAhead(start: string, end: string): readonly Item[] {
    this.#highest ??= [...this.#written.keys()].reduce((a, b) => isBefore(a, b) ? b : a, "");
    // A page usually reads beyond its own writes, which then need not be sorted and merged.
    if (!isBefore(this.#highest, start)) return this.scan(start, end, 1);
    const items: Item[] = [];
    for (const row of this.rows.from(start)) {
      if (!isBefore(row[0], end) || (items.length > 0 && row[1].length > AHEAD.length)) break;
      this.#charge(row[0].length + row[1].length);
      if (items.push(row) === AHEAD.items) break;
    }
    return items;
  }

  #scan(direction: "from" | "before", start: string, stop: string, limit: number): readonly Item[] {
    const items: Item[] = [];
    const reverse = direction === "before";
    const isPlain = isPlainKey(stop);
    this.#charge(start.length);
    for (const row of this.rows[direction](this.#skips?.get(direction + start) ?? start)) {
      if (items.length >= limit || isBefore(row[0], stop, isPlain) === reverse) break;
      const isReplaced = this.#written.size > 0 && this.#written.has(row[0]);
      this.#charge(row[0].length + (isReplaced ? 0 : row[1].length));
      if (!isReplaced) items.push(row);
      else if (items.length === 0) (this.#skips ??= new Map()).set(direction + start, row[0]);
    }
    if (this.#written.size === 0) return items;
    if (this.#sorted === undefined) {
      const sorted = new SortedMap<Item>();
      for (const [key, value] of this.#written) if (value !== null) sorted.set(key, [key, value]);
      this.#sorted = sorted;
    }
    const stored = items.length;
    for (const item of this.#sorted[direction](start)) {
      if (items.length - stored >= limit || isBefore(item[0], stop, isPlain) === reverse) break;
      this.#charge(item[0].length + item[1].length);
      items.push(item);
    }
    if (items.length === stored) return items;
    return items.sort(([a], [b]) => reverse ? compareKeys(b, a) : compareKeys(a, b)).slice(0, limit);
  }

  count(bounds: Bounds): number {
    return (this.openIndex(ALL_KEYS) as IndexReader).count(bounds);
  }

  openIndex(index: IndexFunction, mayBePartial = false): IndexReader | IndexOutage {
    this.#refuseIfEnded();
    this.#ownIndexes ??= new IndexOverlay(this.indexes!, this, this.#written.keys());
    const entries = this.#ownIndexes.open(index);
    if (typeof entries === "string") return entries;
    if (entries.failures > 0 && !mayBePartial) return "failed";
    return new EntryReader(index, entries, this.reads, (entry) => this.#charge(entry.length));
  }

  verdictOn(prefix: string): Verdict {
    const isWritten = this.#written.keys().some((key) => key.startsWith(prefix));
    return isWritten ? "unknown" : this.storedVerdictOn?.(prefix) ?? "unknown";
  }

  isPageFull(): boolean {
    const mayGrow = this.#writtenBytes < Math.min(this.pageBytes, PAGE.writtenBytes);
    return (this.#writtenWeight >= PAGE.writtenWeight && !mayGrow) || this.weight >= PAGE.weight ||
      (this.endsPage?.(this.#written.size) ?? false);
  }

  defer(text: string, code: "unavailable" | "outdated_call" = "unavailable"): never {
    this.#refuseIfEnded();
    throw this.#deferral = new RefusalError({ code, text });
  }

  /**
   * Runs the code of a call, after which nothing can be read or written. If the call has used `defer`, throws that
   * error, even if the machine's code has caught it.
   */
  run<T>({ onLateUse }: Program, call: Call, code: () => T): T {
    try {
      const result = code();
      if (this.#deferral === undefined) return result;
    } catch (error) {
      if (this.#deferral === undefined) throw error;
    } finally {
      this.#ended = call;
      this.#onLateUse = onLateUse;
    }
    throw this.#deferral;
  }

  /** A callback or promise may outlive its call. Its writes would go nowhere, and it would read another state. */
  #refuseIfEnded(): void {
    if (this.#ended === undefined) return;
    if (this.#lateUse === undefined) {
      this.#lateUse = lateUseOf(this.#ended);
      this.#onLateUse?.(this.#lateUse);
    }
    throw this.#lateUse;
  }

  #charge(length: number): void {
    this.#refuseIfEnded();
    this.weight = Math.min(this.weight + length + OVERHEAD_BYTES, this.maxWeight);
    if (this.weight === this.maxWeight) throw new RefusalError(REFUSALS.callTooLarge(this.maxWeight));
  }
}

function lateUseOf({ kind, names }: Call): Error {
  const subject = kind === "maintenance"
    ? "a step of a migration"
    : `the ${kind === "query" ? kind : "command"} ${[...new Set(names)].join(", ")}`;
  return machineFailure(
    `${subject} has used a collection or the timers after it had ended, which has no effect: ` +
      "remove the await, promise or callback, and use an action for work that must wait",
  );
}
