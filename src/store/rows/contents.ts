import {
  type Change,
  changeBytes,
  type Cursor,
  type Digest,
  type InstanceChanges,
  isKeyChange,
  OVERHEAD_BYTES,
  type Page,
  type StoredLease,
  weightOf,
} from "./changes.ts";
import { leaseHash } from "./digest.ts";
import { Groups } from "../../common/groups.ts";
import { History } from "./history.ts";
import { historyWeightOf, RESTORES_KEY } from "../limits.ts";
import { leaseBytes, valueBytes } from "../sizes.ts";
import type { Row } from "../steps.ts";
import { Table } from "./table.ts";
import { attributesOf, rowBytes, rowHash } from "./row.ts";
import { invariant } from "../../paxos/chain/invariant.ts";
import type { ClosedRange } from "../operations.ts";

/**
 * The keys and leases of the store, with their indexes and recent changes.
 *
 * A copy can be built while the original changes: read its pages one after the other, and apply all changes from the
 * first page on. Once the pages have covered every key, the copy is exact. The literature calls this a fuzzy
 * checkpoint.
 */
export class Contents {
  readonly rows: Table<Row>;
  readonly leases: Table<StoredLease>;
  readonly history: History = new History();
  readonly keysByLease: Groups<string> = new Groups();
  /** The ended lease that delays each key. */
  readonly delays: Groups<string> = new Groups();
  /** An upper bound on the changes that the end of each lease makes, in bytes. */
  readonly #bytesByLease = new Map<string, number>();
  #delayedBytes = 0;
  #endedLeases = 0;
  #closedRanges: readonly ClosedRange[] | undefined;
  /** @internal The length of the longest value that this copy has held. */
  longestValue = 0;
  /**
   * @internal They are called with 1 for each row that is added and -1 for each that is removed, also by a rollback.
   */
  readonly rowListeners: Set<(row: Row, sign: 1 | -1) => void> = new Set();
  /**
   * Called for each key and lease that is added or removed, with its size, which is negative for a removal.
   *
   * @internal
   */
  observer: ((item: Row | StoredLease, bytes: number) => void) | null = null;

  constructor() {
    this.rows = new Table<Row>((row) => row[0], (row, sign) => this.#accountRow(row, sign), rowHash);
    this.leases = new Table<StoredLease>(({ id }) => id, (lease, sign) => this.#accountLease(lease, sign), leaseHash);
  }

  /** The size that counts towards the limit. */
  get bytes(): number {
    return this.rows.bytes + this.#delayedBytes;
  }

  /** @internal The ranges of unfinished restores. Every read and write asks for them, which must cost no lookup. */
  get closedRanges(): readonly ClosedRange[] {
    return this.#closedRanges ??= JSON.parse(this.rows.get(RESTORES_KEY)?.[1] ?? "[]");
  }

  get liveLeases(): number {
    return this.leases.size - this.#endedLeases;
  }

  /** Roughly the weight of all pages. */
  get weight(): number {
    return this.bytes + this.leases.bytes + OVERHEAD_BYTES * (this.rows.size + this.leases.size);
  }

  get digest(): Digest {
    return { sum: (this.rows.sum + this.leases.sum) >>> 0, keys: this.rows.size, bytes: this.bytes };
  }

  /** Returns the size of the keys that are attached to a lease. */
  leasedBytes(id: string): number {
    return this.#bytesByLease.get(id) ?? 0;
  }

  /** Call this after a commit or rollback. A size that has drifted shows at the latest when its last item goes. */
  assertSizes(): void {
    const { rows, leases, delays } = this;
    invariant(isPlausible(rows.bytes, rows.size), "the size of the keys matches their number");
    invariant(isPlausible(leases.bytes, leases.size), "the size of the leases matches their number");
    invariant(isPlausible(this.#delayedBytes, delays.size), "the size of the lock delays matches their number");
  }

  #accountRow(row: Row, sign: 1 | -1): number {
    const key = row[0];
    const bytes = rowBytes(row);
    if (key === RESTORES_KEY) this.#closedRanges = undefined;
    this.observer?.(row, sign * bytes);
    for (const listener of this.rowListeners) listener(row, sign);
    this.longestValue = Math.max(this.longestValue, row[1].length);
    const id = attributesOf(row).lease;
    if (id === undefined) return bytes;
    this.keysByLease[sign > 0 ? "add" : "remove"](id, key);
    // A lock delay names the key a second time.
    if (this.keysByLease.has(id)) this.#bytesByLease.set(id, this.leasedBytes(id) + sign * (bytes + valueBytes(key)));
    else this.#bytesByLease.delete(id);
    return bytes;
  }

  #accountLease(stored: StoredLease, sign: 1 | -1): number {
    const { id, delayedKeys } = stored;
    if (delayedKeys !== undefined) this.#endedLeases += sign;
    for (const key of delayedKeys ?? []) {
      this.delays[sign > 0 ? "add" : "remove"](key, id);
      this.#delayedBytes += sign * (valueBytes(key) + 1);
    }
    const bytes = leaseBytes(stored);
    this.observer?.(stored, sign * bytes);
    return bytes;
  }

  /** Adds changes that have been made to the history, which keeps a quarter of the store's size. */
  record(record: InstanceChanges, weight: number = weightOf(record[1]), isUnchecked = false): void {
    if (isUnchecked) this.history.addUnchecked(record, weight);
    else this.history.add(record, weight);
    this.history.trim(historyWeightOf(this.bytes));
  }

  /** Makes changes that another node or an earlier process has recorded. */
  replay(changes: readonly Change[]): void {
    for (const change of changes) {
      if (isKeyChange(change)) this.rows.put(change[0], change[1] === null ? undefined : change);
      else if (typeof change === "string") this.leases.put(change, undefined);
      else this.leases.put(change.id, change);
    }
  }

  /**
   * Fills an empty store with the changes that `read` passes on. It is faster than `replay`, because it measures only
   * the rows with a lease. `bytes` is the size that was saved with the digest, so it is right if the sum is.
   */
  load(bytes: number, read: (replay: (changes: readonly Change[]) => void) => void): void {
    const { rows } = this;
    // The size also limits the history.
    rows.finishWrites(bytes);
    const toMeasure = new Set<string>();
    read((changes) => {
      for (const change of changes) {
        if (!isKeyChange(change)) this.replay([change]);
        else if (change[1] === null) rows.write(change[0], undefined);
        else {
          rows.write(change[0], change);
          this.longestValue = Math.max(this.longestValue, change[1].length);
          if (attributesOf(change).lease !== undefined) toMeasure.add(change[0]);
        }
      }
    });
    for (const row of toMeasure.values().map((key) => rows.get(key))) if (row !== undefined) this.#accountRow(row, 1);
    rows.finishWrites(bytes - this.#delayedBytes);
    this.#closedRanges = undefined;
  }

  /** Returns the sum that the digest would have after replaying these changes. */
  sumAfter(records: readonly InstanceChanges[]): number {
    const rows = new Map<string, Row | undefined>();
    const leases = new Map<string, StoredLease | undefined>();
    for (const [, changes] of records) {
      for (const change of changes) {
        if (isKeyChange(change)) rows.set(change[0], change[1] === null ? undefined : change);
        else if (typeof change === "string") leases.set(change, undefined);
        else leases.set(change.id, change);
      }
    }
    return (this.digest.sum + difference(this.rows, rows, rowHash) + difference(this.leases, leases, leaseHash)) >>> 0;
  }

  /** Returns the page at a cursor, and its weight. That exceeds `maxWeight` only if the page has a single item. */
  page(cursor: Cursor, maxWeight: number): readonly [page: Page, weight: number] {
    const rows: Row[] = [];
    const leases: StoredLease[] = [];
    let weight = 0;
    const fits = (item: Change) => {
      const more = changeBytes(item) + OVERHEAD_BYTES;
      if (weight > 0 && weight + more > maxWeight) return false;
      weight += more;
      return true;
    };
    const isAtLeases = cursor[0] === "l";
    for (const row of isAtLeases ? [] : this.rows.from(cursor.slice(1))) {
      if (!fits(row)) return [{ cursor, next: `k${row[0]}`, rows, leases }, weight];
      rows.push(row);
    }
    for (const lease of this.leases.from(isAtLeases ? cursor.slice(1) : "")) {
      if (!fits(lease)) return [{ cursor, next: `l${lease.id}`, rows, leases }, weight];
      leases.push(lease);
    }
    return [{ cursor, next: "", rows, leases }, weight];
  }
}

function isPlausible(bytes: number, count: number): boolean {
  return count === 0 ? bytes === 0 : bytes >= count;
}

function difference<Item>(
  table: Table<Item>,
  written: ReadonlyMap<string, Item | undefined>,
  hashOf: (item: Item) => number,
): number {
  let sum = 0;
  for (const [key, item] of written) {
    const old = table.get(key);
    sum = sum + (item === undefined ? 0 : hashOf(item)) - (old === undefined ? 0 : hashOf(old)) | 0;
  }
  return sum;
}
