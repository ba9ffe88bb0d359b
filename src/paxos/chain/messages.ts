// The messages between the nodes of a chain: a sequence of Paxos instances, numbered from 0.
// Each instance chooses one entry, and all nodes apply the entries in order to a replicated state.
import type { PaxosMessage } from "../instance/messages.ts";
import type { ProposalId } from "../instance/proposal_id.ts";

/** Any object with a `type` field, which every message has. A program may add its own types to those below. */
export interface Typed<Type extends string = string> {
  /** The type of the message. */
  readonly type: Type;
}

/** The sender's position in the chain. */
export interface BasePosition {
  /** Its current instance. */
  readonly instanceNumber: number;
  /** The proposal that decided the previous instance, if the sender knows it. */
  readonly decidedId?: ProposalId | null;
}

/** A message of Paxos, together with its instance. */
export type InstanceMessage<V> = PaxosMessage<V> & BasePosition;

/** Brings a node up to date. The snapshot is the replicated state after all instances before `instanceNumber`. */
export type BaseSnapshotMessage<S> = Typed<"snapshot"> & { readonly instanceNumber: number; readonly snapshot: S };

/** The messages that a chain handles. `sync` only tells the sender's position. */
export type BaseMessage<V, S> = InstanceMessage<V> | (Typed<"sync"> & BasePosition) | BaseSnapshotMessage<S>;
