// The messages between nodes, as plain data.
import type { MachineIdentity } from "./state/state_machine.ts";
import type { PaxosMessage } from "../paxos/messages.ts";
import type { ProposalId } from "../paxos/proposal_id.ts";
import type { Snapshot } from "./state/chain_state.ts";
import type { Entry, Holder } from "./entry.ts";

/** The place of the sender in the chain. */
export interface Place {
  /** Its current instance. */
  readonly instanceNumber: number;
  /** The proposal that decided the previous instance, if the sender knows it. */
  readonly decidedId?: ProposalId | null;
  /** In an accept with a lease for the receiver: its ticket, which is older than the proposal. */
  readonly ticket?: number;
}

/** A message of Paxos together with its instance. */
export type ChainMessage = PaxosMessage<Entry> & Place;

/** What every other message has. */
export interface Typed<Type extends string> {
  /** The type of the message. */
  readonly type: Type;
}

/** Tells a peer which instance the sender has reached. Then the one that is behind can catch up. */
export interface SyncMessage extends Typed<"sync">, Place {
  /** What the sender is. Nodes of the first release drop a message that says so. */
  readonly hello?: Hello;
}

/** What a node says about itself. Later versions may add keys, which earlier ones ignore. */
export interface Hello {
  /** The highest version of the chain's rules that it knows. */
  readonly version: number;
  /** The name of its memory. */
  readonly memory: string;
  /** Whether it wants to know the same of the receiver. */
  readonly asks: boolean;
  /** The version of its program. */
  readonly program?: string;
  /** The founders that its configuration names. It must be the same list on all of them. A node that only joins names none. */
  readonly founders?: readonly string[];
  /** Whether it may become master. */
  readonly mode?: string;
  /** The version of the rules of its chain. Only nodes that vote for nobody but the master during a lease say so. */
  readonly follows?: number;
  /** The length of its leases, in milliseconds. This must be the same on all nodes that have a master. */
  readonly leaseWindowMs?: number;
  /** The state machine that it can run. Without it, the usual values. */
  readonly machine?: MachineIdentity;
  /** The reading of its wall clock, in milliseconds since 1970, if its state machine wants to know the time. */
  readonly timeMs?: number;
  /** The last checksum of its state machine. */
  readonly checksum?: StateChecksum;
  /** The reading of its monotonic clock, in milliseconds. */
  readonly stampMs?: number;
  /** The last `stampMs` of the receiver, plus the time since that arrived. The receiver's clock is one round trip ahead of it. */
  readonly echoMs?: number;
  /** How far its state has come, if it has a vote. */
  readonly progress?: Progress;
  /** What it remembers of that memory of the receiver; `null` if nothing. */
  readonly recalls?: { readonly memory: string; readonly progress: Progress | null };
}

/** A checksum of the state machine. It must be the same on all nodes. */
export interface StateChecksum {
  /** The last instance that was applied. */
  readonly instanceNumber: number;
  /** The hash of the state as JSON. */
  readonly sum: number;
}

/** How far the state of a node has come. It never goes back, so a state file that is behind is an older copy. */
export interface Progress {
  /** The current instance. */
  readonly instanceNumber: number;
  /** The highest promised ID. */
  readonly promisedId: ProposalId | null;
  /** The highest ID that was accepted in the current instance. */
  readonly acceptedId: ProposalId | null;
}

/** What a node remembers of a peer. */
export interface PeerProgress {
  /** The peer. */
  readonly name: string;
  /** The memory that has voted for it. */
  readonly memory: string;
  /** How far that memory has come, at least. */
  readonly progress: Progress;
}

/** What a node knows of the lease: the holder, that there is none, or nothing. */
export type LeaseView = Holder | "none" | "unknown";

/** Brings a node up to date. */
export interface SnapshotMessage extends Typed<"snapshot"> {
  /** The current instance of the sender. */
  readonly instanceNumber: number;
  /** The result of the chain before that instance. */
  readonly snapshot: Snapshot;
  /** What the sender knows of the lease. */
  readonly lease: LeaseView;
  /** The memory whose `join` this answers; `null` if this is not an answer. */
  readonly answers: string | null;
  /** The memory of a sender that has left another founding, and has no seat here yet. Its earlier memories must get none. */
  readonly memory?: string;
}

/** A node that wants a seat, and perhaps does not reach the master. */
export interface Applicant {
  /** Its name. */
  readonly name: string;
  /** A version of the chain's rules that it knows. */
  readonly version: number;
}

/** Asks for the newest snapshot and for a seat. Sent by a node whose memory is not in the list. */
export interface JoinMessage extends Typed<"join"> {
  /** The memory of the sender. */
  readonly memory: string;
  /** Where the sender listens. */
  readonly address: string;
  /** The current state of the seat it wants; `null` if it only wants a snapshot. */
  readonly instead: string | null;
  /** The node that wants the seat, if the sender only passes on its request. Nodes of the first release drop such a message. */
  readonly for?: Applicant;
}

/** Asks a node for its position. */
export interface PositionRequestMessage extends Typed<"position_request"> {
  /** A number that identifies the poll. */
  readonly poll: number;
  /** Whether the sender is a master that stops, and looks for a successor. */
  readonly wantsTicket?: boolean;
}

/** The position of a node. */
export interface Position {
  /** Its current instance. */
  readonly instanceNumber: number;
  /** The memory with which it votes there; `null` if it has no vote. */
  readonly voter: string | null;
  /** Whether it has accepted a proposal there. */
  readonly hasAccepted: boolean;
  /** Whether a majority answers it, as far as it knows. Nodes of the first release neither say nor read this. */
  readonly hasQuorum?: boolean;
}

/** Answers a request for the position. */
export interface PositionMessage extends Position, Typed<"position"> {
  /** The number of the poll. */
  readonly poll: number;
  /** For a master that stops: a random number whose time the sender remembers. */
  readonly ticket?: number;
}

/** Any message between nodes. */
export type PeerMessage =
  | ChainMessage
  | SyncMessage
  | SnapshotMessage
  | JoinMessage
  | PositionRequestMessage
  | PositionMessage;
