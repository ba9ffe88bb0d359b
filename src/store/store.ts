import {
  type Change,
  changeBytes,
  type InstanceChanges,
  isKeyChange,
  OVERHEAD_BYTES,
  type StoredLease,
} from "./rows/changes.ts";
import { Contents } from "./rows/contents.ts";
import type { History } from "./rows/history.ts";
import { type Listing, seekIn, type Selection, takeRows } from "./rows/listing.ts";
import { valueBytes } from "./sizes.ts";
import { instanceOf, type KeyAttributes, POSITIONS, revisionOf, type Row } from "./steps.ts";
import type { Table } from "./rows/table.ts";
import { attributesOf, createRevisionOf, createRow, hasAttributes, jsonBytesOfRow, withValue } from "./rows/row.ts";
import { invariant } from "../paxos/chain/invariant.ts";
import { RESTORES_KEY } from "./limits.ts";

export type { StoredLease };

/** A token's part of a collection. The empty token stands for timers, and for callers without a named token. */
export type Share = readonly [collection: string, token: string, bytes: number];

/** The state of the store besides its rows. */
export interface StoreState {
  /** The leases, sorted by ID. */
  readonly leases: readonly StoredLease[];
  /** The revision at which a lease was last granted or ended. */
  readonly leasesRevision: number;
  /** The latest deletions, oldest first. */
  readonly deletions: readonly (readonly [key: string, revision: number])[];
  /** The revision of the last deletion that was dropped from that list. */
  readonly floor: number;
  /**
   * What commands have added. Absent until a command names its token.
   *
   * @internal
   */
  readonly commandBytes?: readonly Share[];
}

/** The changes of an update before they are committed. */
export interface Provisional {
  readonly changes: readonly Change[];
  readonly weight: number;
}

const EMPTY: StoreState = { leases: [], leasesRevision: 1, deletions: [], floor: 1 };

/**
 * How many deletions are remembered. Dropping an older one raises `floor`, which at worst makes an unchanged key or
 * prefix look changed to a waiting reader.
 */
const MAX_DELETIONS = 64;

/** The keys and leases. Changes are provisional until `commit`, and cost nothing for other keys. */
export class Store {
  /** Replaced as a whole by a transfer. */
  contents: Contents = new Contents();
  #revisions: Omit<StoreState, "leases"> = EMPTY;
  /** What the current entry has changed so far, and its weight. */
  #committed: Change[] = [];
  #committedWeight = 0;
  /** The revision of its last commit. */
  #lastRevision = 0;
  /** The weight of what the current entry has scanned or changed and rolled back. */
  wastedWeight = 0;
  commandBytes: StoreState["commandBytes"];

  get rows(): Table<Row> {
    return this.contents.rows;
  }

  get leases(): Table<StoredLease> {
    return this.contents.leases;
  }

  get history(): History {
    return this.contents.history;
  }

  /** The size that counts towards the limit. */
  get bytes(): number {
    return this.contents.bytes;
  }

  /** The weight of what the current entry has changed so far. */
  get entryWeight(): number {
    return this.#committedWeight;
  }

  beginEntry(): void {
    this.#committed = [];
    this.#committedWeight = this.wastedWeight = 0;
    this.#lastRevision = -Infinity;
  }

  /** Adds the changes of the entry to the history. */
  endEntry(instanceNumber: number, time?: number): void {
    this.history.covers(instanceNumber);
    if (this.#committed.length === 0) return;
    // Copy the array, so that the history does not keep its spare capacity.
    const changes = this.#committed.slice();
    const record: InstanceChanges = time === undefined ? [instanceNumber, changes] : [instanceNumber, changes, time];
    this.contents.record(record, this.entryWeight, true);
  }

  /** Returns a JSON object of all named keys that hold text, in the order of their creation. */
  readAll(): string {
    const shown = this.rows.list.filter((row) => row[0] !== "" && !attributesOf(row).binary);
    return JSON.stringify(Object.fromEntries(shown.sort((a, b) => createRevisionOf(a) - createRevisionOf(b))));
  }

  /** Returns the value of a key. Throws if it is binary. */
  read(key: string): string | null {
    const row = this.rows.get(key);
    if (attributesOf(row).binary) throw new Error("the value is binary: read it with paxos kv get");
    return row?.[1] ?? null;
  }

  /** Returns the instance that set a key's value. */
  decidedBy(key: string): number | null {
    return this.rows.get(key)?.[2] ?? null;
  }

  /** Returns a lease unless it has ended. */
  lease(id: string): StoredLease | undefined {
    const lease = this.leases.get(id);
    return lease?.delayedKeys === undefined ? lease : undefined;
  }

  isDelayed(key: string): boolean {
    return this.contents.delays.has(key);
  }

  /**
   * Returns a page of a key or prefix. Its revision includes the row after the page, because a write can push a row out
   * of a page, or add one behind it.
   */
  list(selection: Selection, maxBytes: number): Listing {
    const { key, prefix } = selection;
    const row = prefix || key === RESTORES_KEY ? undefined : this.rows.get(key);
    // Most reads ask for one key, which needs none of the generators.
    if (row !== undefined && selection.after === undefined) {
      const found = selection.keysOnly ? withValue(row, "") : row;
      return { items: [found], bytes: valueBytes(found) + 1, next: undefined, revision: revisionOf(row) };
    }
    const seek = prefix ? (start: string) => this.rows.from(start) : seekIn(row ? [row] : []);
    const page = takeRows(seek, selection, maxBytes);
    if (row !== undefined) return { ...page, revision: revisionOf(row) };
    const { deletions, floor } = this.#revisions;
    let revision = deletions.findLast(([deleted]) => prefix ? deleted.startsWith(key) : deleted === key)?.[1] ?? floor;
    for (const row of page.items) revision = Math.max(revision, revisionOf(row));
    return { ...page, revision: Math.max(revision, page.next ? revisionOf(page.next) : 0) };
  }

  /** Sets or deletes a key provisionally. Without `attributes`, it keeps only its lock index. */
  write(key: string, value: string | null, revision: number, attributes?: KeyAttributes): void {
    const { rows } = this.contents;
    if (value === null) return rows.set(key, undefined, revision);
    const old = rows.get(key);
    const { lockIndex } = attributesOf(old);
    const created = old === undefined ? revision : createRevisionOf(old);
    attributes ??= lockIndex ? { lockIndex } : undefined;
    // Only the row gets the copy, because `coalesce` hashes `key`. The old row's key would leave holes in the heap.
    rows.set(key, createRow(unhashedCopy(key), value, revision, created, attributes));
  }

  /** Ends a lease, and starts its lock delay. Its keys are deleted or released. */
  endLease(lease: StoredLease, revision: number): void {
    // The order of the index depends on when this node last restored a snapshot.
    const keys = [...this.contents.keysByLease.get(lease.id) ?? []].sort();
    const delayedKeys = keys.filter((key) =>
      lease.lockDelayMs && attributesOf(this.rows.get(key)).lockIndex && !this.isDelayed(key)
    );
    for (const key of keys) {
      const row = this.rows.get(key);
      const { lease: _, ...attributes } = attributesOf(row);
      if (lease.behavior !== "release") this.write(key, null, revision);
      else this.write(key, row![1], revision, Object.keys(attributes).length > 0 ? attributes : undefined);
    }
    this.leases.set(lease.id, delayedKeys.length > 0 ? { ...lease, revision, delayedKeys } : undefined);
  }

  /**
   * Returns whether the provisional changes have attached a key to a lease with a lock delay, which may have ended
   * since. The end of a lease cannot be refused, so this is the last moment to limit the keys that it delays.
   */
  mayDelayMoreKeys(): boolean {
    const changedLeases = new Set(this.leases.replaced.map(({ key }) => key));
    const wasDelayed = (key: string, old: Row | undefined) =>
      [...this.contents.delays.get(key) ?? []].some((id) => changedLeases.has(id) && id !== attributesOf(old).lease);
    return this.rows.replaced.some(({ key, old, item }) => {
      const id = attributesOf(item).lease;
      return (id !== undefined && id !== attributesOf(old).lease && !!this.lease(id)?.lockDelayMs) ||
        wasDelayed(key, old);
    });
  }

  /** Leaves one change for each key and lease. Call it after the steps of a transaction, which share a revision. */
  coalesce(): void {
    this.rows.coalesce();
    this.leases.coalesce();
  }

  /** Ends the `endsWhenEmpty` leases that the provisional changes have left without keys. */
  endEmptyLeases(): void {
    for (const { old } of this.rows.replaced) {
      const id = attributesOf(old).lease;
      if (id !== undefined && this.lease(id)?.endsWhenEmpty && !this.contents.keysByLease.has(id)) {
        this.leases.set(id, undefined);
      }
    }
    // The transaction may have renewed such a lease.
    this.leases.coalesce();
  }

  /** Returns what the current operation has changed so far. */
  provisional(): Provisional {
    const { rows, leases } = this;
    const changes: Change[] = [];
    let weight = OVERHEAD_BYTES;
    for (const { key, revision, old, item, bytes } of rows.replaced) {
      if (item === old) continue;
      const change: Change = item ?? [key, null, instanceOf(revision), revision % POSITIONS];
      changes.push(change);
      // The table has just measured the row.
      weight += OVERHEAD_BYTES + (item && !hasAttributes(item) ? jsonBytesOfRow(item, bytes) : changeBytes(change));
    }
    for (const { key: id, old, item } of leases.replaced) {
      if (item === old) continue;
      changes.push(item ?? id);
      weight += OVERHEAD_BYTES + changeBytes(item ?? id);
    }
    return { changes, weight };
  }

  /** Makes the provisional changes final, and records them for the history and for the revisions of lists. */
  commit(revision: number, { changes, weight }: Provisional = this.provisional()): void {
    this.assertRising(revision);
    const deleted: (readonly [string, number])[] = [];
    for (const change of changes) {
      this.#committed.push(change);
      if (isKeyChange(change) && change[1] === null) deleted.push([change[0], revisionOf(change)]);
    }
    if (changes.length > 0) this.#committedWeight += weight;
    if (deleted.length > 0) {
      const deletions = this.#revisions.deletions.concat(deleted);
      const floor = deletions.at(-MAX_DELETIONS - 1)?.[1] ?? this.#revisions.floor;
      this.#revisions = { ...this.#revisions, deletions: deletions.slice(-MAX_DELETIONS), floor };
    }
    for (const { key: id, old } of this.leases.replaced) {
      const liveSince = old?.delayedKeys === undefined ? old?.createRevision : undefined;
      if (this.lease(id)?.createRevision === liveSince) continue;
      this.#revisions = { ...this.#revisions, leasesRevision: revision };
    }
    this.rows.commit();
    this.leases.commit();
  }

  /**
   * Checks only the order within an entry; the node checks that of entries. Stored revisions may come from a peer, so
   * they prove nothing.
   */
  assertRising(revision: number): void {
    // The expiries of an entry share a revision, and a peer's absurd instance number leaves no precision for positions.
    const mayRepeat = revision === this.#lastRevision &&
      (revision % POSITIONS === POSITIONS - 1 || !Number.isSafeInteger(revision));
    invariant(revision > this.#lastRevision || mayRepeat, "revisions rise within an entry");
    this.#lastRevision = revision;
  }

  rollBack(): void {
    this.rows.rollBack();
    this.leases.rollBack();
  }

  get leasesRevision(): number {
    return this.#revisions.leasesRevision;
  }

  /** Returns the state besides the rows; `undefined` while there is none. A summary leaves the leases out too. */
  save(isSummary = false): StoreState | undefined {
    const { leasesRevision, deletions, floor } = this.#revisions;
    const { commandBytes } = this;
    const state = { leases: isSummary ? [] : this.leases.list, leasesRevision, deletions, floor };
    if (commandBytes !== undefined) return Object.assign(state, { commandBytes });
    // Judged by content, because replicas must save the same whether or not they have restored a snapshot.
    if (leasesRevision === EMPTY.leasesRevision && deletions.length === 0 && this.leases.size === 0) return undefined;
    return state;
  }

  restore(state: StoreState = EMPTY, isSummary = false): void {
    if (!isSummary) this.leases.load(state.leases);
    this.#revisions = state;
    this.commandBytes = state.commandBytes;
  }
}

/**
 * V8 interns a long-lived string that a `Map` has hashed, and scans all of those in the pause of each major garbage
 * collection. For a million keys, that takes about 100 ms.
 */
function unhashedCopy(key: string): string {
  return JSON.parse(JSON.stringify(key));
}
