// The messages of one instance of Paxos, which chooses one value. They name neither the instance nor their sender.
import type { ProposalId } from "./proposal_id.ts";

/** The fields common to all Paxos messages. */
export interface ProposalMessage<Type extends string> {
  /** The type of the message. */
  readonly type: Type;
  /** The proposal it is about. */
  readonly proposalId: ProposalId;
}

/** Phase 1a: asks the acceptors to promise. */
export type PrepareMessage = ProposalMessage<"prepare">;

/** Phase 1b: the acceptor promises to accept nothing below `proposalId`, and reports what it has accepted so far. */
export interface PromiseMessage<V = string> extends ProposalMessage<"promise"> {
  /** The highest proposal that the acceptor has accepted in this instance. */
  readonly acceptedId: ProposalId | null;
  /** The value of that proposal. */
  readonly acceptedValue: V | null;
}

/** Refuses a prepare or an accept, because a higher ID was promised, or the same ID came with another value. */
export interface NackMessage extends ProposalMessage<"nack"> {
  /** The ID that the acceptor has promised. */
  readonly promisedId: ProposalId | null;
}

/** Phase 2a: asks the acceptors to accept a value. */
export interface AcceptMessage<V = string> extends ProposalMessage<"accept"> {
  /** The value. One ID always has the same value. */
  readonly value: V;
}

/**
 * Phase 2b: tells every learner that this acceptor has accepted. This is its vote. The accept already carried the
 * value.
 */
export type AcceptedMessage = ProposalMessage<"accepted">;

/** Any message between the roles of one instance. */
export type PaxosMessage<V = string> =
  | PrepareMessage
  | PromiseMessage<V>
  | NackMessage
  | AcceptMessage<V>
  | AcceptedMessage;
