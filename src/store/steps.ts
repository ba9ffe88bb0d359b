// Transactions on the store, and the records that it returns.

/**
 * Conditions on one key. Each is checked against the state that the earlier steps of its transaction have left.
 *
 * A **revision** is a positive number that identifies one write. Later writes have higher ones, across all keys.
 */
export interface KeyConditions {
  /** The key must have this revision. 0 means that it must not exist. */
  readonly ifRevision?: number;
  /** The key must have this text. A binary value never matches. */
  readonly ifValue?: string;
  /** Whether the key must exist or must not. */
  readonly ifExists?: boolean;
  /** The key must be attached to this lease. */
  readonly ifLease?: string;
}

/** Writes a key. It replaces the value, the flags and the lease. */
export interface SetStep extends KeyConditions {
  /** The operation. */
  readonly op: "set";
  /** The key. */
  readonly key: string;
  /** The text, or with `binary` the bytes in padded base64. */
  readonly value: string;
  /** Marks a value that is not UTF-8. Text reads refuse it, and text watches see a deletion. */
  readonly binary?: boolean;
  /** An unsigned 64-bit number in decimal, stored with the value. */
  readonly flags?: string;
  /** Attaches the key to this lease, which must exist. */
  readonly lease?: string;
  /** With `lease`: fails if another lease holds the key or a lock delay runs. A new holder raises `lockIndex`. */
  readonly acquire?: boolean;
  /** Without `lease`: keeps the key attached to its current lease, if it has one. */
  readonly keepLease?: boolean;
  /**
   * If the write changes nothing else, the key keeps its revision and no watcher hears of it.
   */
  readonly keepRevision?: boolean;
}

/** Deletes a key, if it exists. */
export interface DeleteStep extends KeyConditions {
  /** The operation. */
  readonly op: "delete";
  /** The key or prefix. */
  readonly key: string;
  /** Deletes all keys that begin with `key`. Conditions are not allowed then. */
  readonly prefix?: boolean;
}

/** Only checks conditions. */
export interface CheckStep extends KeyConditions {
  /** The operation. */
  readonly op: "check";
  /** The key. */
  readonly key: string;
}

/** The settings of a lease. */
export interface KeyLeaseOptions {
  /**
   * The minimum lifetime after the grant or a renewal was sent, in milliseconds. Without it, the lease never expires.
   */
  readonly ttlMs?: number;
  /** What happens to its keys when the lease ends. Defaults to `delete`; `release` only detaches them. */
  readonly behavior?: "delete" | "release";
  /** How long its keys cannot be acquired after the lease has ended, in milliseconds. */
  readonly lockDelayMs?: number;
  /** Ends the lease once a write leaves it without keys, so that rewriting a key with a new lease leaks none. */
  readonly endsWhenEmpty?: boolean;
  /** A name for people. */
  readonly name?: string;
  /** Any text that the client wants to keep with the lease. */
  readonly note?: string;
}

/** Creates a lease. Later steps of the transaction can use it. */
export interface GrantStep extends KeyLeaseOptions {
  /** The operation. */
  readonly op: "grant";
  /** A new random ID of up to 40 letters, digits, `-` and `_`, such as a UUID. */
  readonly lease: string;
}

/** Restarts the lifetime of a lease, which must exist. It changes no key's revision. */
export interface RenewStep {
  /** The operation. */
  readonly op: "renew";
  /** The ID of the lease. */
  readonly lease: string;
}

/** Ends a lease, which must exist. */
export interface RevokeStep {
  /** The operation. */
  readonly op: "revoke";
  /** The ID of the lease. */
  readonly lease: string;
}

/** One step of a transaction. The steps run in order, share one revision, and take effect together or not at all. */
export type Step = SetStep | DeleteStep | CheckStep | GrantStep | RenewStep | RevokeStep;

/**
 * Why a step failed:
 *
 * - `missing`: a condition needs the key to exist.
 * - `mismatch`: the key exists, and a condition does not hold.
 * - `locked`: `acquire` met another holder or a lock delay.
 * - `no_lease`: the lease has ended or never existed.
 * - `lease_exists`: the ID of a new lease is in use.
 */
export type StepFailure = "missing" | "mismatch" | "locked" | "no_lease" | "lease_exists";

/** A lease that has not ended. */
export interface KeyLease extends KeyLeaseOptions {
  /** Its ID. */
  readonly id: string;
  /** The revision of its grant. */
  readonly createRevision: number;
  /** The revision of its grant or last renewal. */
  readonly revision: number;
}

/** What a read adds to a lease on request. */
export interface KeyLeaseDetails {
  /**
   * The answering node's estimate of what is left of `ttlMs`. At 0 the lease is about to end. It can be too high if
   * that node has restarted, lagged or been cut off, so it is no basis for mutual exclusion. Absent without `ttlMs`.
   */
  readonly remainingMs?: number;
  /** The number of attached keys. */
  readonly keyCount?: number;
  /** The attached keys, or as many of them as were requested. */
  readonly keys?: readonly string[];
}

/** The rarely used properties of a key. Defaults are omitted. */
export interface KeyAttributes {
  /** Whether the value is bytes in base64. */
  readonly binary?: true;
  /** An unsigned 64-bit number in decimal. Absent if 0. */
  readonly flags?: string;
  /** The lease that the key is attached to. */
  readonly lease?: string;
  /** How many times the key was acquired by a new holder since its creation. */
  readonly lockIndex?: number;
}

/** A key with its value and metadata. */
export interface KeyValue extends KeyAttributes {
  /** The key. */
  readonly key: string;
  /** The text, or with `binary` the bytes in base64. */
  readonly value: string;
  /** The revision of the last write. */
  readonly revision: number;
  /** The revision that created the key. */
  readonly createRevision: number;
  /** The instance that chose the last write. */
  readonly instanceNumber: number;
}

/** A key as it is stored and sent. Rows are immutable. `row.ts` builds and decodes them. */
export type Row = readonly [
  key: string,
  value: string,
  instanceNumber: number,
  position?: number,
  createRevision?: number,
  attributes?: KeyAttributes,
];

/** A deleted key, with the instance and the position of the deletion. */
export type Tombstone = readonly [key: string, value: null, instanceNumber: number, position: number];

/** Revisions per instance. An entry holds fewer updates than this; the last position is for expiry. */
export const POSITIONS = 2048;

/** Returns the revision of the update at this position of an instance. */
export function revisionAt(instanceNumber: number, position = 0): number {
  return (instanceNumber + 1) * POSITIONS + position;
}

/** Returns the instance that chose a revision. */
export function instanceOf(revision: number): number {
  return Math.floor(revision / POSITIONS) - 1;
}

/** Returns the revision of a row's last write, or of a deletion. */
export function revisionOf(row: Row | Tombstone): number {
  return revisionAt(row[2], row[3]);
}

/**
 * Returns whether a transaction only renews or revokes leases. Such a transaction may use the session table's reserve.
 */
export function isRenewal(steps: readonly Step[] | undefined): boolean {
  return steps?.every(({ op }) => op === "renew" || op === "revoke") ?? false;
}
