// The records in which the store reaches disks, peers and watchers.
import { jsonBytes, RESTORES_KEY } from "../limits.ts";
import { valueBytes } from "../sizes.ts";
import type { KeyLease, Row, Tombstone } from "../steps.ts";

/** A lease, or what remains of it during its lock delay. */
export interface StoredLease extends KeyLease {
  /** The keys that cannot be acquired. Present only after the lease has ended; `revision` is then that of its end. */
  readonly delayedKeys?: readonly string[];
  /** The long result of a command, which is kept like an ended lease. */
  readonly result?: string;
}

/** A key as it was written, or its deletion. */
export type KeyChange = Row | Tombstone;

/** A key or a lease as it was written, a deleted key, or the ID of a lease that is gone. */
export type Change = KeyChange | StoredLease | string;

/** What an instance has changed, in order, and the `time` of its entry. Entries of 0.9 have none. */
export type InstanceChanges = readonly [instanceNumber: number, changes: readonly Change[], time?: number];

/** A place in the sequence of all keys followed by all leases. The empty one is both its start and its end. */
export type Cursor = "" | `k${string}` | `l${string}`;

/** Consecutive keys and leases. */
export interface Page {
  readonly cursor: Cursor;
  /** Where the next page begins. */
  readonly next: Cursor;
  readonly rows: readonly Row[];
  readonly leases: readonly StoredLease[];
}

/** Summarizes all keys and leases, to check that a copy is complete. */
export interface Digest {
  /** The sum of their hashes. */
  readonly sum: number;
  readonly keys: number;
  readonly bytes: number;
}

/** Roughly what a change or an instance takes in memory besides its text. */
export const OVERHEAD_BYTES = 100;

export function isKeyChange(change: Change): change is KeyChange {
  return Array.isArray(change);
}

/**
 * Returns whether a record marks the last of the instances that the chain has skipped. An earlier cluster may have used
 * those numbers.
 */
export function isSkip([, changes]: InstanceChanges): boolean {
  return changes.length === 0;
}

export function changeBytes(change: Change): number {
  return isKeyChange(change) ? valueBytes(change) : jsonBytes(change);
}

/** Returns what changes count towards a history, a segment or a message. It exceeds their size as JSON. */
export function weightOf(changes: readonly Change[]): number {
  let weight = OVERHEAD_BYTES;
  for (const change of changes) weight += changeBytes(change) + OVERHEAD_BYTES;
  return weight;
}

/** Returns the size of changes as JSON, with a comma after each, from their weight. */
export function jsonBytesOf(changes: readonly Change[], weight: number): number {
  return weight - OVERHEAD_BYTES * (changes.length + 1) + changes.length;
}

/** Returns whether this is the first change of a transaction of a restore in batches. */
export function isRestoreMark(change: Change): change is KeyChange {
  return isKeyChange(change) && change[0] === RESTORES_KEY;
}
