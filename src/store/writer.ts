// What `DirectWriter` offers to transactions.
import type { Outcome, Refusal } from "./refusals.ts";
import type { Command } from "./state_machine.ts";
import type { KeyAttributes, Row } from "./steps.ts";
import type { Store, StoredLease } from "./store.ts";

/** The replicated settings, which may change between entries. */
export interface StoreLimits {
  readonly quota: number;
  /**
   * Set until an entry states this release's protocol version. An earlier entry may be a vote that release 0.9 has
   * saved, and that another node has already applied by its rules.
   */
  readonly usesOldRules?: boolean;
}

/** The size of the store before an update. */
export interface StoreSize {
  readonly rowBytes: number;
  readonly leaseBytes: number;
  readonly keys: number;
}

/** The size of the rows that release 0.9 dropped when writes needed their room. */
export interface Reclaimable {
  readonly bytes: number;
  readonly keys: number;
}

/** The store as the steps of one update see it. */
export interface Writer {
  readonly store: Store;
  readonly limits: StoreLimits;
  readonly revision: number;
  row(key: string): Row | undefined;
  /** Returns the keys with a prefix. */
  keys(prefix: string): Iterable<string>;
  /** Returns why the state machine would refuse a write, or `null`. */
  refusal(command: Command): Refusal | null;
  /** Sets or deletes a key provisionally, unless the state machine refuses. */
  write(command: Command, attributes?: KeyAttributes): Outcome;
  endLease(lease: StoredLease): void;
  /** Returns the part of the store that does not count towards its limits. */
  reclaimable?(): Reclaimable | undefined;
  /** Returns how far the provisional changes may exceed the quota. */
  reserveBytes?(before: StoreSize): number;
  /** Returns why they must not be committed although they are within the store's limits, or `null`. */
  objection?(before: StoreSize): Refusal | null;
}
