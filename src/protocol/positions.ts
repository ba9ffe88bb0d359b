// The requests that a node answers with its position.
import type { Typed } from "../paxos/chain/messages.ts";
import type { ProposalId } from "../paxos/instance/proposal_id.ts";

/** Asks a node for its position. */
export interface PositionRequestMessage extends Typed<"position_request"> {
  /** A number that identifies the poll. */
  readonly poll: number;
  /** Set if the poll only checks the cluster's health, so that the text logs can leave it out. */
  readonly isRoutine?: boolean;
  /** Set if the answer may show progress that is not saved yet. That can only delay a read. */
  readonly forRead?: boolean;
}

/**
 * From an idle master: asks a receiver that is at the instance `idleAt` to count the lease from now.
 *
 * @internal
 */
export interface ExtensionRequestMessage extends Typed<"extension_request"> {
  readonly idleAt: number;
  readonly number: number;
}

/** The position of a node. */
export interface Position {
  /** Its current instance. */
  readonly instanceNumber: number;
  /** The storage ID with which it votes there; `null` if it has no vote. */
  readonly voter: string | null;
  /** Whether it has accepted a proposal there. */
  readonly hasAccepted: boolean;
  /** Set if it has accepted only this proposal there, and has sent that vote only to the proposer. */
  readonly privateVote?: ProposalId;
  /** Whether the node reaches a majority. */
  readonly hasQuorum?: boolean;
}

/** Answers a request for the position. */
export interface PositionMessage extends Position, Typed<"position"> {
  /** In the answer to a `position_request`: the number of the poll. */
  readonly poll?: number;
  /** Repeated from that request. */
  readonly isRoutine?: boolean;
  /** In the answer to a `ticket_request`: a nonce whose issue time the sender records. */
  readonly ticket?: number;
  /** In the answer to an `extension_request`: its number, if the sender confirms it. */
  readonly extended?: number;
}

/**
 * A `probe` tests whether a peer is reachable. With a `ticket_request`, a master looks for a successor.
 *
 * @internal
 */
export type PollMessage =
  | PositionRequestMessage
  | Typed<"probe">
  | Typed<"ticket_request">
  | ExtensionRequestMessage
  | PositionMessage;
