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

/** A write that is passing through the state machine, with what `Values.apply` cannot be told. */
interface PendingWrite {
  readonly command: Command;
  readonly revision: number;
  readonly attributes: KeyAttributes | undefined;
}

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
  /** `null` while the machine runs without revisions, as before protocol version 3. */
  pending: PendingWrite | null = null;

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

  /** Performs a write of `Values.apply`. A subclass may have changed the pending command, or added others. */
  write({ key = "", value }: Command, instanceNumber: number): void {
    const { pending, rows } = this;
    if (pending === null || value === null) {
      rows.set(key, value === null ? undefined : [key, value, instanceNumber]);
      return pending === null ? rows.commit() : undefined;
    }
    const { command, revision, attributes } = pending;
    if (attributes !== undefined && key === command.key && (!attributes.binary || value === command.value)) {
      return this.#put(key, value, revision, attributes);
    }
    const lockIndex = rows.get(key)?.[5]?.lockIndex;
    this.#put(key, value, revision, lockIndex ? { lockIndex } : undefined);
  }

  /** Replaces all rows. If a subclass does that within a write, it must remain provisional. */
  replaceRows(rows: readonly Row[]): void {
    this.rows[this.pending === null ? "load" : "replaceAll"](rows, ([key]) => key);
  }

  #put(key: string, value: string, revision: number, attributes?: KeyAttributes): void {
    const old = this.rows.get(key);
    const created = old === undefined ? revision : old[4] ?? revisionOf(old);
    const [instanceNumber, position] = [instanceOf(revision), revision % POSITIONS];
    if (attributes !== undefined) this.rows.set(key, [key, value, instanceNumber, position, created, attributes]);
    else if (created !== revision) this.rows.set(key, [key, value, instanceNumber, position, created]);
    else this.rows.set(key, position > 0 ? [key, value, instanceNumber, position] : [key, value, instanceNumber]);
  }

  /** Ends a lease, and starts its lock delay. Its keys are released, unless `remove` deletes them. */
  endLease(lease: StoredLease, revision: number, remove: (key: string) => void): void {
    // The order of the index depends on when this node last restored a snapshot.
    const keys = [...this.#keysByLease.get(lease.id) ?? []].sort();
    const delayedKeys = keys.filter((key) =>
      lease.lockDelayMs && this.rows.get(key)![5]!.lockIndex && !this.isDelayed(key)
    );
    for (const key of keys) {
      if (lease.behavior !== "release") remove(key);
      const [, value = "", , , , { lease: holder, ...attributes } = {}] = this.rows.get(key) ?? [];
      if (holder === lease.id) {
        this.#put(key, value, revision, Object.keys(attributes).length > 0 ? attributes : undefined);
      }
    }
    this.leases.set(lease.id, delayedKeys.length > 0 ? { ...lease, revision, delayedKeys } : undefined);
  }

  /**
   * Returns whether the provisional changes have attached a key to a lease with a lock delay, which may have ended since. The end of a
   * lease cannot be refused, so this is the last moment to limit the keys that it delays.
   */
  mayDelayMoreKeys(): boolean {
    const wasDelayed = (key: string, old: Row | undefined) =>
      [...this.#delays.get(key) ?? []].some((id) => this.leases.replaced.has(id) && id !== old?.[5]?.lease);
    return [...this.rows.replaced].some(([key, old]) => {
      const id = this.rows.get(key)?.[5]?.lease;
      return (id !== undefined && id !== old?.[5]?.lease && !!this.lease(id)?.lockDelayMs) || wasDelayed(key, old);
    });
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

  /** Reports a write to watchers although it has changed no row. */
  announce(key: string, value: string | null): void {
    this.#changes.push(key, value);
  }

  /** Returns a function that undoes all later commits, except for their rows. */
  mark(): () => void {
    const [state, changes, { length }] = [this.save(), this.#changes, this.#changes];
    return () => {
      this.restore(state);
      changes.length = length;
    };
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
    const { leasesRevision, deletions, floor } = this.#history;
    // Judged by content, because replicas must save the same whether or not they have restored a snapshot.
    if (leasesRevision === EMPTY.leasesRevision && deletions.length === 0 && this.leases.size === 0) return undefined;
    return { leases: this.leases.list, leasesRevision, deletions, floor };
  }

  restore(state: StoreState = EMPTY): void {
    this.leases.load(state.leases, ({ id }) => id);
    this.#history = state;
  }
}
