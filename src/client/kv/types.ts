// The arguments and results of `client.kv`.
import type { KeyConditions, KeyLease, KeyLeaseDetails, KeyValue, SetStep, Step } from "../../store/steps.ts";
import type { CallOptions } from "../api/options.ts";
import type { GetOutcome, ProposeOutcome } from "../api/outcomes.ts";

/** A key with its value and metadata. */
export interface KvEntry extends Omit<KeyValue, "value" | "binary"> {
  /** The value as text; `null` if it is not UTF-8. */
  readonly text: string | null;
  /** The value as bytes. */
  readonly bytes: Uint8Array<ArrayBuffer>;
}

/** A step of a transaction. A `set` also takes bytes. */
export type KvStep = Exclude<Step, SetStep> | Omit<SetStep, "value"> & { readonly value: string | Uint8Array };

/** The outcome of a write. All keys that it wrote have its `revision`. */
export type KvWriteOutcome =
  | Extract<ProposeOutcome, { outcome: "chosen" }> & { readonly revision: number; readonly lease?: string }
  | Exclude<ProposeOutcome, { outcome: "chosen" }>;

/** The outcome of a read. `revision` grows whenever the answer changes, also by a deletion. */
export type KvReadOutcome<Found> =
  | Found & { readonly outcome: "value"; readonly revision: number; readonly node: string }
  | Exclude<GetOutcome, { outcome: "value" }>;

/** Keys as they were read. */
export interface KvListing {
  /** The keys, in the order of their UTF-8 bytes. */
  readonly entries: readonly KvEntry[];
  /** The listing reflects all instances before this one. */
  readonly nodeInstanceNumber: number;
}

/** The result of `list`, or a page of `pages`. */
export interface KvPage extends KvListing {
  /**
   * Pass this to `watch` as `from` to get every later change; of several pages, use the first. `revision` may have left
   * the history.
   */
  readonly resumeRevision: number;
  /** Whether keys remain. To continue, pass the last key as `after`. */
  readonly more: boolean;
  /** @internal See `ListedResult.closed`. */
  readonly closed?: readonly (readonly [prefix: string, id: string])[];
}

/** The result of `leases`. */
export interface KvLeases {
  /** The leases that have not ended, oldest first. `leasePages` sorts them by ID. */
  readonly leases: readonly (KeyLease & KeyLeaseDetails)[];
}

/** Options for reading leases. */
export interface KvLeaseOptions extends CallOptions {
  /** Add the remaining time and the sorted keys of each lease. */
  readonly details?: boolean;
  /** With `details`: return at most this many keys of each lease, whichever the node finds first. */
  readonly maxKeys?: number;
}

/** Options for reading leases in pages. */
export interface KvLeasePageOptions extends KvLeaseOptions {
  /** Return at most this many leases in total. */
  readonly limit?: number;
  /** Return only the leases after this ID. */
  readonly after?: string;
}

/** What one transaction, plain write or expiry has done to the watched keys. */
export interface KvUpdate {
  /** Its revision. */
  readonly revision: number;
  /** The keys that are new or were written again, sorted. */
  readonly written: readonly KvEntry[];
  /** The keys that no longer exist, sorted. */
  readonly deleted: readonly string[];
}

/** The state of the watched keys, and how it differs from the previous one. */
export interface KvChange extends KvListing {
  /** The revision of the listing. It is lower than the previous one only in a re-created cluster. */
  readonly revision: number;
  /** The keys that are new or were written again; at first, all of them. */
  readonly written: readonly KvEntry[];
  /** The keys that no longer exist. */
  readonly deleted: readonly string[];
  /** Set after skipped states, whose combined effect this is. */
  readonly gap?: true;
}

/** Options for reading keys. */
export interface KvReadOptions extends CallOptions {
  /** Read the node's local copy, which may be stale. By default reads are linearizable. */
  readonly local?: boolean;
  /** Return empty values. */
  readonly keysOnly?: boolean;
}

/** Options for listing keys. */
export interface KvListOptions extends KvReadOptions {
  /** Return at most this many keys in total. */
  readonly limit?: number;
  /** Return only the keys after this one, which need not exist, but must start with the prefix. */
  readonly after?: string;
  /**
   * Return only the first key of each folder, which ends at the first separator after the prefix. The folder of `after`
   * is skipped.
   */
  readonly separator?: string;
  /**
   * Return only these keys and prefixes, for Consul's API. With `separator`, `list` needs `atomic` for this.
   *
   * @internal
   */
  readonly within?: readonly (readonly [key: string, prefix: boolean])[];
  /**
   * Whether `timeoutMs` counts for each request of `list`, as the default does.
   *
   * @internal
   */
  readonly timesEachRequest?: boolean;
  /**
   * Make `list` a single request. It then returns one page if it has a `limit`, and is otherwise refused as `too_large`
   * above 2 MB.
   */
  readonly atomic?: boolean;
}

/** Options for writing a key. */
export interface KvPutOptions extends CallOptions, KeyConditions {
  /** Delete the key after this time, unless its lease is renewed. The outcome names the new lease. */
  readonly ttlMs?: number;
  /** Attach the key to an existing lease instead. */
  readonly lease?: string;
  /**
   * Keep the key's present lease instead. If the key has expired, the new one is permanent, so add `ifExists: true`.
   */
  readonly keepLease?: boolean;
}

/** Options for deleting keys. */
export interface KvDeleteOptions extends CallOptions, KeyConditions {
  /** Delete all keys that begin with the given one, which cannot be empty. Conditions are not allowed then. */
  readonly prefix?: boolean;
  /**
   * With `false`, a prefix that is too large for one update is deleted in batches instead of being refused as
   * `too_large`. Each has its own timeout, and readers see the keys disappear gradually. If a batch fails, the outcome
   * is `unknown`.
   */
  readonly atomic?: boolean;
}

/** Options for watching keys. */
export interface KvWatchOptions {
  /** Watch on this node only. By default any node may answer. */
  readonly node?: string;
  /** Watch all keys that begin with the given one. */
  readonly prefix?: boolean;
  /** Ends the watch. */
  readonly signal?: AbortSignal;
}
