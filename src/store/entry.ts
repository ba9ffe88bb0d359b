// The values that instances choose.
import type { MemberChange } from "./members.ts";
import type { Operation, Update } from "./operations.ts";

/** A lease holder. It includes the storage ID, because a replacement under the same name knows nothing of the lease. */
export interface Holder {
  /** The node's name. */
  readonly node: string;
  /** The node's storage ID. */
  readonly memory: string;
  /** The duration of the lease in milliseconds. */
  readonly windowMs?: number;
}

/** What an instance chooses. All parts are optional, and are applied in this order. */
export interface Entry {
  /**
   * The protocol version from this entry on. Only the first entry after an upgrade states it. Until then, the previous
   * release can still open the state.
   *
   * @internal
   */
  readonly version?: number;
  /** Changes of the members. They take effect in the next instance. */
  readonly members?: readonly MemberChange[];
  /** The new holder of the lease. */
  readonly lease?: Holder;
  /** Sessions that were not used after this instance may be dropped. */
  readonly idleUpTo?: number;
  /** What it does to the store, in order. */
  readonly operations?: readonly Operation[];
  /**
   * The node that will run the next command, for which the others wait. It changes no state.
   *
   * @internal
   */
  readonly reservedBy?: string;
  /**
   * Key leases whose time is up. Each ends only if it still has this revision, so a renewal that was chosen first wins.
   */
  readonly expired?: readonly (readonly [lease: string, revision: number])[];
  /** The new reading of the clock that measures the age of key leases, in milliseconds. */
  readonly leaseClockMs?: number;
  /** The cluster timestamp in Unix milliseconds, if there is a state machine. */
  readonly now?: number;
  /**
   * When it was proposed, in Unix milliseconds. Only the history keeps it. Unlike `now`, it can go back with the
   * clocks.
   *
   * @internal
   */
  readonly time?: number;
  /** A random ID for the cluster. The first one that is chosen stays forever. */
  readonly clusterId?: string;
  /** The next instance, if it is not the one that follows. */
  readonly skipTo?: number;
}

/** An entry that its proposer has yet to complete. Nobody else sees it, because completing it precedes the accept. */
export interface EntryDraft extends Entry {
  /** The updates that are to become its operations. Even an empty list admits the calls that are due. */
  readonly updates?: readonly Update[];
}
