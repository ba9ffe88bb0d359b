// deno-lint-ignore-file no-unused-vars verbatim-module-syntax
// Exercise 1: the acceptor, and the proposer's choice of value. Grade it with: paxos exercise 1
//
// These three functions are all that keeps an instance from choosing two values. As they stand, the acceptor says yes
// to everything and remembers too little, and the proposer insists on its own value.
//
// There are three or five nodes. A value can be anything but null, even the empty string.
//
// An ID is { number, node }. compareProposalIds(a, b) is below 0, 0 or above 0 as a is below, equal to or above b.
// null is below every ID. What you print with console.log appears in the story of a failure.
import {
  type AcceptedMessage,
  type AcceptMessage,
  compareProposalIds,
  type NackMessage,
  type PrepareMessage,
  type PromiseMessage,
  type ProposalId,
} from "@paxos/paxos/core";

/** What an acceptor remembers. Change it in place: the node saves it before your reply leaves. */
interface Memory<V> {
  /** The highest ID that it has promised. */
  promisedId: ProposalId | null;
  /** Its latest vote in this instance. */
  acceptedId: ProposalId | null;
  acceptedValue: V | null;
}

/** Phase 1. A promise says: "I will accept nothing below this ID, and this is my latest vote." */
export function receivePrepare<V>(memory: Memory<V>, { proposalId }: PrepareMessage): PromiseMessage<V> | NackMessage {
  // TODO: When must it refuse? A refusal is { type: "nack", proposalId, promisedId }.
  memory.promisedId = proposalId;
  // TODO: What must the proposer be told?
  return { type: "promise", proposalId, acceptedId: null, acceptedValue: null };
}

/** Phase 2. Messages get lost, so an accept can arrive without its prepare. */
export function receiveAccept<V>(
  memory: Memory<V>,
  { proposalId, value }: AcceptMessage<V>,
): AcceptedMessage | NackMessage {
  // TODO: When must it refuse? What else does a vote commit it to?
  memory.acceptedId = proposalId;
  memory.acceptedValue = value;
  return { type: "accepted", proposalId };
}

/** Returns the value to propose, given the promises of a quorum. `ownValue` is null if no client is waiting. */
export function safeValue<V>(promises: PromiseMessage<V>[], ownValue: V | null): V | null {
  // TODO: One of the values in the promises may be chosen already. Which?
  return ownValue;
}
