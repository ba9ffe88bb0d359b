// The messages between nodes, as plain data.
import type { AcceptedMessage, AcceptMessage, PaxosMessage } from "../paxos/instance/messages.ts";
import type { Snapshot } from "../store/snapshot.ts";
import type { Cursor, Digest, InstanceChanges, Page } from "../store/rows/changes.ts";
import type { Entry, Holder } from "../store/entry.ts";
import type { Operation, Update } from "../store/operations.ts";
import type { BasePosition, Typed } from "../paxos/chain/messages.ts";
import type { FlowMessage } from "./chunks.ts";
import type { Hello, Successor } from "./heartbeat.ts";
import type { PollMessage } from "./positions.ts";

export type * from "./heartbeat.ts";
export type * from "./positions.ts";

/** The sender's position in the chain. */
export interface Place extends BasePosition {}

/** A message of Paxos together with its instance, and with what the strategies add to an accept or a vote. */
export type ChainMessage =
  & Place
  & (
    | Exclude<PaxosMessage<Entry>, Typed<"accept" | "accepted">>
    | AcceptMessage<Entry> & {
      /** Set if the proposer has skipped phase 1, and is the only one that needs the votes. */
      readonly skipsPrepare?: boolean;
      /** The followers whose clients wait for the decision, and which therefore count the votes too. */
      readonly learners?: readonly string[];
      /**
       * In a leadership transfer: the receiver's ticket, which proves that the proposal was made after it was issued.
       */
      readonly ticket?: number;
    }
    | AcceptedMessage & {
      /** Under load: the sender has no clients, so it may get its accepts late and in bursts. */
      readonly mayLag?: boolean;
    }
  );

/**
 * Tells a peer which instance the sender has reached, so that the one that is behind can catch up. With `decidedId`, a
 * peer that has accepted that proposal learns the decision.
 */
export interface SyncMessage extends Typed<"sync">, Place {}

/**
 * A message with the sender's current instance.
 *
 * @internal
 */
interface Positioned<Type extends string> extends Typed<Type> {
  readonly instanceNumber: number;
}

/**
 * A heartbeat. It shows that the sender is alive, and reports its configuration.
 *
 * @internal
 */
export interface HelloMessage extends Positioned<"hello"> {
  readonly hello: Hello;
  /** Whether the sender's host has flow control. A program's own host may have none. */
  readonly takesChunks?: boolean;
}

/**
 * An operator's request that a follower forwards to its leader.
 *
 * @internal
 */
export interface ForwardedChange {
  readonly removal?: { readonly name: string; readonly instead: string; readonly force: boolean };
  readonly skipTo?: number;
}

/**
 * Asks the leader to propose updates, a change, or both.
 *
 * @internal
 */
export interface ForwardMessage extends Positioned<"forward">, ForwardedChange {
  readonly updates: readonly Update[];
  /** Asks a follower to pass the message on to its leader. */
  readonly relay?: boolean;
}

/**
 * Shares the outputs of commands that took the sender long to run. A run without outputs gives up its reservation.
 *
 * @internal
 */
export interface SlowRunMessage extends Positioned<"slow_run"> {
  readonly run: CommandRun;
}

/**
 * Warns the peers of a call that the sender has stopped at the time limit.
 *
 * @internal
 */
export interface OverlongMessage extends Positioned<"overlong"> {
  readonly overlong: Overlong;
}

/**
 * Answers a node of another cluster or mode, so that it notices the conflict. It gets no reply.
 *
 * @internal
 */
export interface ConflictMessage extends Typed<"conflict"> {
  /** Set if the sender's cluster has replaced others in a recovery. */
  readonly successor?: Successor;
}

/**
 * The operations that a proposer has made in this instance, at this cluster time.
 *
 * @internal
 */
export interface CommandRun {
  readonly instanceNumber: number;
  readonly now: number;
  readonly operations: readonly Operation[];
}

/**
 * A command or query that exceeded the time limit. `id` covers its argument too, and `text` is the refusal for its
 * client.
 *
 * @internal
 */
export interface Overlong {
  readonly id: string;
  /** Its kind and name, as in "the command add". */
  readonly name: string;
  readonly text: string;
}

/** What a node knows of the lease: the holder, that there is none, or nothing. */
export type LeaseView = Holder | "none" | "unknown";

/** Brings a node up to date. */
export interface SnapshotMessage extends Typed<"snapshot"> {
  /** The current instance of the sender. */
  readonly instanceNumber: number;
  /** The replicated state before that instance. A digest stands for the keys. */
  readonly snapshot: Snapshot;
  /** What the sender knows of the lease. */
  readonly lease: LeaseView;
  /**
   * With a lease that has expired: the sender votes, so no master has extended the lease without its knowledge.
   */
  readonly hasVote?: boolean;
  /** The storage ID whose `join` this answers; `null` if this is not an answer. */
  readonly answers: string | null;
  /**
   * What the receiver seems to lack, if `snapshot` has only a digest of the keys.
   *
   * @internal
   */
  readonly slice?: Slice;
}

/**
 * A piece of the store: the changes of the instances from `since` to before `upTo`, and then perhaps a page as it is
 * before `upTo`.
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
export interface FetchMessage extends Positioned<"fetch"> {
  /** The ID of the cluster, to which the sender may not belong yet. */
  readonly of: string;
  /** The first instance whose changes the sender lacks; `null` if it has nothing yet. */
  readonly since: number | null;
  /** Where the next page begins; `null` if the sender needs only changes. */
  readonly cursor: Cursor | null;
  /** The value that the final snapshot must have as its `answers`. */
  readonly answers: string | null;
  /** As in a heartbeat, which may arrive later. */
  readonly takesChunks?: boolean;
}

/**
 * Answers a `fetch` with a slice that is not the last.
 *
 * @internal
 */
export interface SliceMessage extends Positioned<"slice"> {
  readonly slice: Slice;
  /** The size of the whole store. */
  readonly size: Digest;
}

/** A node that requests admission. */
export interface Applicant {
  /** The node's name. */
  readonly name: string;
}

/** Asks for the newest snapshot and for a seat. Sent by a node whose storage ID is not in the list. */
export interface JoinMessage extends Typed<"join"> {
  /** The storage ID of the sender. */
  readonly memory: string;
  /** Where the sender listens. */
  readonly address: string;
  /** The current state of the seat it wants; `null` if it only wants a snapshot. */
  readonly instead: string | null;
  /** The applicant, if the request is forwarded. */
  readonly for?: Applicant;
  /** The sender's current instance, once it has a cluster ID. The answer then has only later changes. */
  readonly instanceNumber?: number;
}

/** Any message between nodes. */
export type PeerMessage =
  & (
    | ChainMessage
    | SyncMessage
    | SnapshotMessage
    | FetchMessage
    | SliceMessage
    | HelloMessage
    | JoinMessage
    | ConflictMessage
    | ForwardMessage
    | SlowRunMessage
    | OverlongMessage
    | PollMessage
    | FlowMessage
  )
  & {
    /** The ID of the sender's cluster, once it has one. `Outbox` adds it. */
    readonly clusterId?: string;
  };
