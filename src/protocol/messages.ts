// The messages between nodes, as plain data.
import type { MachineIdentity } from "../state/state_machine.ts";
import type { PaxosMessage } from "../paxos/messages.ts";
import type { ProposalId } from "../paxos/proposal_id.ts";
import type { Snapshot } from "../state/chain_state.ts";
import type { Cursor, Digest, InstanceChanges, Page } from "../state/store/changes.ts";
import type { Entry, Holder, Update } from "../state/entry.ts";
import type { BasePosition, Typed } from "../chain/messages.ts";
import type { CommandRun, Overlong } from "./calls.ts";
import type { Flow } from "./chunks.ts";
import type { PositionMessage, PositionRequestMessage } from "./positions.ts";
import type { Predecessor, Successor } from "./successor.ts";

export type * from "./positions.ts";

/** The sender's position in the chain. */
export interface Place extends BasePosition {
  /** In a leadership transfer: the receiver's ticket, which proves that the proposal was made after the ticket was issued. */
  readonly ticket?: number;
  /** In a vote under load: the sender has no clients, so it may get its accepts late and in bursts. */
  readonly mayLag?: boolean;
  /** In an accept: the followers whose clients wait for it, and which therefore count the votes too. */
  readonly learners?: readonly string[];
}

/** A message of Paxos together with its instance. */
export type ChainMessage = PaxosMessage<Entry> & Place;

/** Tells a peer which instance the sender has reached. Then the one that is behind can catch up. */
export interface SyncMessage extends Typed<"sync">, Place {
  /** Makes the message a heartbeat. Protocol version 1 nodes drop such messages. */
  readonly hello?: Hello;
  /** Updates that the sender asks the receiver to propose. Since protocol version 3. */
  readonly updates?: readonly Update[];
  /** With `updates`: a removal of a member that the sender asks the receiver to check and propose. Since protocol version 4. */
  readonly removal?: { readonly name: string; readonly instead: string; readonly force: boolean };
  /** With `updates`: a skip that the sender asks the receiver to propose. Since protocol version 4. */
  readonly skipTo?: number;
  /**
   * Commands that took the sender long to run. Since protocol version 5.
   *
   * @internal
   */
  readonly run?: CommandRun;
  /**
   * A call that the sender has stopped at the time limit. Since protocol version 5.
   *
   * @internal
   */
  readonly overlong?: Overlong;
  /** @internal */
  readonly successor?: Successor;
  /**
   * Asks for a piece of a store that has a quota.
   *
   * @internal
   */
  readonly fetch?: Fetch;
  /**
   * Answers `fetch` with a slice that is not the last, and the size of the whole store.
   *
   * @internal
   */
  readonly piece?: { readonly slice: Slice; readonly size: Digest };
  /**
   * With `fetch` and most heartbeats: set if the sender has flow control. With `fetch`, it lists the large updates that have arrived.
   *
   * @internal
   */
  readonly has?: readonly string[];
  /**
   * Makes it a message of flow control, which only such peers get.
   *
   * @internal
   */
  readonly flow?: Flow;
  /**
   * With this, release 0.4 tests whether its batches may grow. It is ignored.
   *
   * @internal
   */
  readonly probe?: { readonly padding?: string; readonly asks: boolean };
}

/** A heartbeat: the sender's versions and configuration. Receivers ignore unknown keys. */
export interface Hello {
  /** The highest protocol version that the sender supports. */
  readonly version: number;
  /** The node's storage ID. */
  readonly memory: string;
  /** Whether the sender requests a heartbeat in reply. */
  readonly asks: boolean;
  /** The version of its program. */
  readonly program?: string;
  /** The configured initial members, which must match on all of them. Absent on a joining node. */
  readonly founders?: readonly string[];
  /** `master` if the sender may become master, otherwise `plain`. */
  readonly mode?: string;
  /** The protocol version of the sender's chain. Present only if the sender respects leases. */
  readonly follows?: number;
  /** The length of its leases, in milliseconds. This must be the same on all nodes that have a master. */
  readonly leaseWindowMs?: number;
  /** The sender's state machine. Absent for the default, `Values`. */
  readonly machine?: MachineIdentity;
  /** Hashes of the code of its keyed versions, from the active one on. */
  readonly code?: readonly (readonly [version: number, names: number, source: number, upgrade: number])[];
  /** Set if that is a subclass of `Values` without transactions. */
  readonly customValues?: boolean;
  /** Set if the sender keeps a change log of a state machine that allows it, so that the store can have a quota. */
  readonly holdsQuota?: boolean;
  /** With `echoMs`: the weight of the sender's store, its host's ceiling on that, and the largest entry it can save. Since 0.5. */
  readonly room?: Readonly<{ resource: string; ceiling: number; weight: number; entryBytes?: number }>;
  /** @internal */
  readonly predecessors?: readonly Predecessor[];
  /** The sender's wall clock in Unix milliseconds, if its state machine uses time. */
  readonly timeMs?: number;
  /** The last checksum of its state. */
  readonly checksum?: StateChecksum;
  /** The checksums before that one. */
  readonly earlierChecksums?: readonly (readonly [instanceNumber: number, sum: number])[];
  /** The instance after which a majority had another state than the sender, which has therefore withdrawn. */
  readonly outvotedAt?: number;
  /** The reading of its monotonic clock, in milliseconds. */
  readonly stampMs?: number;
  /** The last `stampMs` of the receiver, plus the time since that arrived. The receiver's clock is one round trip ahead of it. */
  readonly echoMs?: number;
  /** How long the sender's saves take, in milliseconds. */
  readonly saveMs?: number;
  /** The sender's progress, if it votes. */
  readonly progress?: Progress;
  /** The progress that the sender has recorded for the receiver's storage ID. */
  readonly recalls?: { readonly memory: string; readonly progress: Progress | null };
  /** Identifies the sender's rollback check while it needs answers: the reading of its monotonic clock at startup. */
  readonly check?: number;
  /** The `check` in the receiver's latest heartbeat. */
  readonly answersCheck?: number;
  /** The sender's configured address. This and the following fields exist from protocol version 3. */
  readonly address?: string;
  /** The sender's current instance, if the member list does not have its storage ID at its address. */
  readonly awayIn?: number;
  /** Otherwise, a number that grows with each start from the sender's state file. */
  readonly start?: number;
  /** What the sender has heard from the receiver's listed address: the highest start number, and how much longer it counts as running. */
  readonly sighted?: { readonly memory: string; readonly start: number; readonly runsForMs: number };
}

/** A checksum of the replicated state. It must be the same on all nodes. */
export interface StateChecksum {
  /** The last instance that was applied. */
  readonly instanceNumber: number;
  /** The hash of the state as JSON. */
  readonly sum: number;
}

/** A node's durable progress. It is monotonic, so a state file that is behind it has been rolled back. */
export interface Progress {
  /** The current instance. */
  readonly instanceNumber: number;
  /** The highest promised ID. */
  readonly promisedId: ProposalId | null;
  /** The highest ID that was accepted in the current instance. */
  readonly acceptedId: ProposalId | null;
}

/** A peer's recorded progress. */
export interface PeerProgress {
  /** The peer. */
  readonly name: string;
  /** The peer's storage ID. */
  readonly memory: string;
  /** A lower bound on the progress of that storage ID. */
  readonly progress: Progress;
}

/** What a node knows of the lease: the holder, that there is none, or nothing. */
export type LeaseView = Holder | "none" | "unknown";

/** Brings a node up to date. */
export interface SnapshotMessage extends Typed<"snapshot"> {
  /** The current instance of the sender. */
  readonly instanceNumber: number;
  /** The replicated state before that instance. Only a store without a quota, or a custom state machine, travels whole. */
  readonly snapshot: Snapshot;
  /** What the sender knows of the lease. */
  readonly lease: LeaseView;
  /** With a lease that has expired: the sender votes, so no master has extended the lease without its knowledge. Since release 0.5. */
  readonly hasVote?: boolean;
  /** The storage ID whose `join` this answers; `null` if this is not an answer. */
  readonly answers: string | null;
  /** The sender's storage ID, if it abandoned another bootstrap and awaits admission. Its earlier IDs must not be admitted. */
  readonly memory?: string;
  /**
   * What the receiver seems to lack, if `snapshot` has only a digest of the keys.
   *
   * @internal
   */
  readonly slice?: Slice;
}

/**
 * A piece of the store: the changes of the instances from `since` to before `upTo`, and then perhaps a page as it is before `upTo`.
 *
 * @internal
 */
export interface Slice {
  readonly since: number;
  readonly upTo: number;
  readonly changes: readonly InstanceChanges[];
  readonly page?: Page;
}

/**
 * Asks for the next slice. The last one comes with a snapshot.
 *
 * @internal
 */
export interface Fetch {
  /** The ID of the cluster, to which the sender may not belong yet. */
  readonly of: string;
  /** The first instance whose changes the sender lacks; `null` if it has nothing yet. */
  readonly since: number | null;
  /** Where the next page begins; `null` if the sender needs only changes. */
  readonly cursor: Cursor | null;
  /** The `answers` of the snapshot. */
  readonly answers: string | null;
}

/**
 * Returns whether a message asks for a slice. Its sender has then begun a transfer, made progress, or waited in vain.
 *
 * @internal
 */
export function isFetch(message: PeerMessage): boolean {
  return message.type === "sync" && message.fetch !== undefined;
}

/**
 * Returns whether a message asks for a slice, or has one that is not the last.
 *
 * @internal
 */
export function isTransfer(message: PeerMessage): boolean {
  return message.type === "sync" && (message.fetch ?? message.piece) !== undefined;
}

/**
 * Returns the fields of flow control, if it is such a message.
 *
 * @internal
 */
export function flowOf(message: PeerMessage): Flow | undefined {
  return message.type === "sync" ? message.flow : undefined;
}

/**
 * A snapshot without the sessions and the store, which membership and leases do not need.
 *
 * @internal
 */
export interface SnapshotHeader extends Omit<SnapshotMessage, "snapshot"> {
  readonly snapshot: Pick<Snapshot, "members" | "version" | "clusterId" | "leaseWindowMs">;
}

/** A node that requests admission. */
export interface Applicant {
  /** The node's name. */
  readonly name: string;
  /** A protocol version that the applicant supports. */
  readonly version: number;
}

/** Asks for the newest snapshot and for a seat. Sent by a node whose storage ID is not in the list. */
export interface JoinMessage extends Typed<"join"> {
  /** The storage ID of the sender. */
  readonly memory: string;
  /** Where the sender listens. */
  readonly address: string;
  /** The current state of the seat it wants; `null` if it only wants a snapshot. */
  readonly instead: string | null;
  /** The applicant, if the request is forwarded. Protocol version 1 nodes drop such messages. */
  readonly for?: Applicant;
  /** The sender's current instance, if its store has a quota. The answer then has only later changes. */
  readonly instanceNumber?: number;
}

/** Any message between nodes. */
export type PeerMessage =
  & (
    | ChainMessage
    | SyncMessage
    | SnapshotMessage
    | JoinMessage
    | PositionRequestMessage
    | PositionMessage
  )
  & {
    /** The ID of the sender's cluster, once it has one. `Outbox` adds it. */
    readonly clusterId?: string;
  };
