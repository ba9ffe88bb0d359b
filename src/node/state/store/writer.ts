// What `DirectWriter` and `SubclassWriter` offer to the replicated state and to transactions.
import type { Outcome, Refusal } from "../refusals.ts";
import type { Entry, Output, Update } from "../entry.ts";
import type { Rules } from "../rules.ts";
import type { Command, CommandPlace } from "../state_machine.ts";
import type { Listing, Selection } from "./listing.ts";
import type { KeyAttributes, KeyConditions, Row } from "./steps.ts";
import type { Store, StoredLease } from "./store.ts";

/** The replicated settings, which may change between entries. */
export interface StoreLimits {
  readonly rules: Rules;
  readonly quota: number | undefined;
}

/** Applies the parts of an entry to the store. */
export interface StoreRunner {
  readonly store: Store;
  /** Applies an update completely, or not at all. */
  apply(update: Update, place: CommandPlace, revision: number, output?: Output): Outcome;
  /** Ends the leases that the entry names. */
  expire(expired: NonNullable<Entry["expired"]>, instanceNumber: number, now: number): void;
  /** Returns a page of a key or prefix. Throws if the state machine cannot read it. */
  list(selection: Selection, maxBytes: number, place: CommandPlace): Listing;
  /** Returns what the operator should know about the entry that was just applied. */
  takeWarnings?(): readonly string[];
}

/** The size of the store before an update. */
export interface StoreSize {
  readonly rowBytes: number;
  readonly leaseBytes: number;
  readonly keys: number;
}

/** The size of the rows that are dropped when writes need their room. */
export interface Reclaimable {
  readonly bytes: number;
  readonly keys: number;
}

/** The store as the steps of one update see it. */
export interface Writer {
  readonly store: Store;
  readonly limits: StoreLimits;
  readonly revision: number;
  /** Returns the row against which to check these conditions. Throws if the state machine cannot tell. */
  row(key: string, conditions: KeyConditions): Row | undefined;
  /** Returns the keys with a prefix, whether stored or computed. */
  keys(prefix: string): Iterable<string>;
  /** Returns why the state machine would refuse a write, or `null`. */
  refusal(command: Command): Refusal | null;
  /** Sets or deletes a key provisionally, unless the state machine refuses. Throws if that does. */
  write(command: Command, attributes?: KeyAttributes): Outcome;
  endLease(lease: StoredLease): void;
  /** Returns the part of the store that does not count towards its limits. */
  reclaimable?(): Reclaimable;
  /** Returns how far the provisional changes may exceed the quota. */
  reserveBytes?(before: StoreSize): number;
  /** Returns why they must not be committed although they are within the store's limits, or `null`. */
  objection?(before: StoreSize): Refusal | null;
}
