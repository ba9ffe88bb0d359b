import { Groups } from "./groups.ts";
import { jsonBytes } from "./limits.ts";
import { storedBytes, valueBytes } from "./sizes.ts";
import type { Command } from "./state_machine.ts";
import { instanceOf, type KeyAttributes, type KeyLease, POSITIONS, revisionOf, type Row } from "./steps.ts";
import { Table } from "./table.ts";

/** A lease, or what remains of it during its lock delay. */
export interface StoredLease extends KeyLease {
  /** The keys that cannot be acquired. Present only after the lease has ended; `revision` is then that of its end. */
  readonly delayedKeys?: readonly string[];
}

/** The state of the built-in store besides its rows. */
export interface StoreState {
  /** The leases, oldest first. */
  readonly leases: readonly StoredLease[];
  /** The revision at which a lease was last granted or ended. */
  readonly leasesRevision: number;
  /** The latest deletions, oldest first. */
  readonly deletions: readonly (readonly [key: string, revision: number])[];
  /** The revision of the last deletion that was dropped from that list. */
  readonly floor: number;
}

/** One instance's changes as alternating keys and values. A flat array costs the garbage collector less than pairs. */
export type Changes = readonly (string | null)[];

const EMPTY: StoreState = { leases: [], leasesRevision: 1, deletions: [], floor: 1 };

/** The number of deletions to remember. Forgetting one only wakes readers of unrelated prefixes. */
const MAX_DELETIONS = 64;

/** The keys and leases behind `Values`. Changes are provisional until `commit`, and cost nothing for other keys. */
export class Store {
  readonly rows: Table<Row> = new Table(([key, value, , , , attributes], sign) => {
    if (attributes?.lease !== undefined) this.#keysByLease[sign > 0 ? "add" : "remove"](attributes.lease, key);
    return storedBytes(key, value, attributes);
  });
  readonly leases: Table<StoredLease> = new Table(({ delayedKeys = [], ...lease }, sign) => {
    for (const key of delayedKeys) {
      this.#delays[sign > 0 ? "add" : "remove"](key, lease.id);
      this.#delayedBytes += sign * (valueBytes(key) + 1);
    }
    // Revisions count at their full width, so that a renewal never grows a lease.
    return jsonBytes({ ...lease, createRevision: Number.MAX_SAFE_INTEGER, revision: Number.MAX_SAFE_INTEGER });
  });
  readonly #keysByLease = new Groups<string>();
  /** The ended lease that delays each key. */
  readonly #delays = new Groups<string>();
  #delayedBytes = 0;
  #history: Omit<StoreState, "leases"> = EMPTY;
  #changes: (string | null)[] = [];

  /** `refusal` returns why the state machine refuses a write, or `null`. */
  constructor(readonly refusal: (command: Command) => string | null) {}

  /** The size that counts towards the limit. */
  get bytes(): number {
    return this.rows.bytes + this.#delayedBytes;
  }

  /** Starts an entry. Returns the list in which its changes will be collected. */
  beginEntry(): Changes {
    return this.#changes = [];
  }

  /** Returns a lease unless it has ended. */
  lease(id: string): StoredLease | undefined {
    const lease = this.leases.get(id);
    return lease?.delayedKeys === undefined ? lease : undefined;
  }

  isDelayed(key: string): boolean {
    return this.#delays.has(key);
  }

  rowsWith(prefix: string): Row[] {
    return this.rows.list.filter((row) => row[0].startsWith(prefix));
  }

  /** Returns the rows of a key or prefix, unsorted, and a revision that grows whenever they change. */
  list(key: string, prefix: boolean): { rows: Row[]; revision: number } {
    const row = this.rows.get(key);
    if (!prefix && row !== undefined) return { rows: [row], revision: revisionOf(row) };
    const rows = prefix ? this.rowsWith(key) : [];
    const { deletions, floor } = this.#history;
    const deletedAt = deletions.findLast(([deleted]) => prefix ? deleted.startsWith(key) : deleted === key)?.[1];
    return { rows, revision: rows.reduce((highest, row) => Math.max(highest, revisionOf(row)), deletedAt ?? floor) };
  }

  put(key: string, value: string, revision: number, attributes?: KeyAttributes): void {
    const old = this.rows.get(key);
    const created = old === undefined ? revision : old[4] ?? revisionOf(old);
    const [instanceNumber, position] = [instanceOf(revision), revision % POSITIONS];
    if (attributes !== undefined) this.rows.set(key, [key, value, instanceNumber, position, created, attributes]);
    else if (created !== revision) this.rows.set(key, [key, value, instanceNumber, position, created]);
    else this.rows.set(key, position > 0 ? [key, value, instanceNumber, position] : [key, value, instanceNumber]);
  }

  /** Deletes or releases the keys of a lease, and starts its lock delay. */
  endLease(lease: StoredLease, revision: number): void {
    const delayedKeys: string[] = [];
    // The order of the index depends on when this node last restored a snapshot.
    for (const key of [...this.#keysByLease.get(lease.id) ?? []].sort()) {
      const [, value, , , , { lease: _, ...attributes } = {}] = this.rows.get(key)!;
      if (lease.lockDelayMs && attributes.lockIndex && !this.isDelayed(key)) delayedKeys.push(key);
      if (lease.behavior !== "release") this.rows.set(key, undefined);
      else this.put(key, value, revision, Object.keys(attributes).length > 0 ? attributes : undefined);
    }
    this.leases.set(lease.id, delayedKeys.length > 0 ? { ...lease, revision, delayedKeys } : undefined);
  }

  /** Ends the `endsWhenEmpty` leases that the provisional changes have left without keys. */
  endEmptyLeases(): void {
    for (const old of this.leases.size === 0 ? [] : this.rows.replaced.values()) {
      const id = old?.[5]?.lease;
      if (id !== undefined && this.lease(id)?.endsWhenEmpty && !this.#keysByLease.has(id)) {
        this.leases.set(id, undefined);
      }
    }
  }

  /** Makes the provisional changes final, and records them for watchers and for the revisions of lists. */
  commit(revision: number): void {
    const deleted: (readonly [string, number])[] = [];
    this.rows.replaced.forEach((old, key) => {
      const row = this.rows.get(key);
      if (row === old) return;
      if (row === undefined) deleted.push([key, revision]);
      this.#changes.push(key, row === undefined || row[5]?.binary ? null : row[1]);
    });
    if (deleted.length > 0) {
      const deletions = this.#history.deletions.concat(deleted);
      const floor = deletions.at(-MAX_DELETIONS - 1)?.[1] ?? this.#history.floor;
      this.#history = { ...this.#history, deletions: deletions.slice(-MAX_DELETIONS), floor };
    }
    for (const [id, old] of this.leases.replaced) {
      const liveSince = old?.delayedKeys === undefined ? old?.createRevision : undefined;
      if (this.lease(id)?.createRevision !== liveSince) this.#history = { ...this.#history, leasesRevision: revision };
    }
    this.rows.commit();
    this.leases.commit();
  }

  /** Reports a key to watchers as deleted. Plain deletions do so even if the key did not exist. */
  announceDeletion(key: string): void {
    this.#changes.push(key, null);
  }

  rollBack(): void {
    this.rows.rollBack();
    this.leases.rollBack();
  }

  get leasesRevision(): number {
    return this.#history.leasesRevision;
  }

  /** Returns the state besides the rows; `undefined` while there is none. */
  save(): StoreState | undefined {
    if (this.#history === EMPTY && this.leases.size === 0) return undefined;
    const { leasesRevision, deletions, floor } = this.#history;
    return { leases: this.leases.list, leasesRevision, deletions, floor };
  }

  restore(state: StoreState = EMPTY): void {
    this.leases.load(state.leases, ({ id }) => id);
    this.#history = state;
  }
}
