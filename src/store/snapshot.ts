import type { Digest, InstanceChanges } from "./rows/changes.ts";
import type { Contents } from "./rows/contents.ts";
import type { LeaseClockState } from "./lease_clock.ts";
import type { MemberList } from "./members.ts";
import type { SessionsState } from "./sessions.ts";

/** The state machine that is active in the cluster. */
export interface RunningMachine {
  /** The name of the machine. */
  readonly name: string;
  /** The version of its data. In a snapshot, that of data without a header. */
  readonly version: number;
}

/** The replicated state at the start of an instance, as plain data. */
export interface Snapshot extends SessionsState {
  /** The members that decide the instance. */
  readonly members: MemberList;
  /** The protocol under which the last entry was applied. */
  readonly version: number;
  /** The cluster time in Unix milliseconds. Absent until an entry carries a timestamp. */
  readonly now?: number;
  /** The state machine's name and version. Absent for the plain store. */
  readonly runs?: RunningMachine;
  /**
   * The last instance that may have changed the state of the machine.
   *
   * @internal
   */
  readonly changedIn?: number;
  /** The ID that distinguishes this cluster from others of the same name. Absent on an empty node. */
  readonly clusterId?: string;
  /** The duration of the last master lease, which a node must wait out if it has missed the grant. */
  readonly leaseWindowMs?: number;
  /**
   * The ages of key leases. Absent until an entry has advanced their clock.
   *
   * @internal
   */
  readonly leaseClock?: LeaseClockState;
  /** The limit on the size of the store, in bytes. */
  readonly quota: number;
  /**
   * Makes the snapshot a summary: it has no keys and leases, which are saved and sent in pieces.
   *
   * @internal
   */
  readonly digest?: Digest;
}

/**
 * A symbol survives when a strategy copies the snapshot, and never reaches JSON. It is registered, because the host
 * loads the keys for a node whose class may come from another copy of the library.
 */
export const MISSING: unique symbol = Symbol.for("paxos.missing") as never;

/**
 * A summary can be restored once it has what its digest stands for: all keys and leases, or the changes that this node
 * lacks.
 */
export interface Summary extends Snapshot {
  readonly [MISSING]?: Contents | readonly InstanceChanges[];
}
