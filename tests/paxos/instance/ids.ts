// Shorthand constructors for proposal IDs and Paxos messages.
import type {
  AcceptedMessage,
  AcceptMessage,
  NackMessage,
  PrepareMessage,
  PromiseMessage,
} from "../../../src/paxos/instance/messages.ts";
import type { ProposalId } from "../../../src/paxos/instance/proposal_id.ts";

/** `id("5.B")` is the ID of round 5 of node B. */
export function id(text: string): ProposalId {
  const [number, node] = text.split(".");
  return { number: Number(number), node: node! };
}

export function prepare(proposalId: string): PrepareMessage {
  return { type: "prepare", proposalId: id(proposalId) };
}

/** A promise that reports a value accepted under an earlier ID, or nothing. */
export function promise<V = string>(
  proposalId: string,
  acceptedId: string | null = null,
  acceptedValue: V | null = null,
): PromiseMessage<V> {
  const accepted = acceptedId === null ? null : id(acceptedId);
  return { type: "promise", proposalId: id(proposalId), acceptedId: accepted, acceptedValue };
}

export function nack(proposalId: string, promisedId: string): NackMessage {
  return { type: "nack", proposalId: id(proposalId), promisedId: id(promisedId) };
}

export function accept<V = string>(proposalId: string, value: V): AcceptMessage<V> {
  return { type: "accept", proposalId: id(proposalId), value };
}

export function accepted(proposalId: string): AcceptedMessage {
  return { type: "accepted", proposalId: id(proposalId) };
}

/** Copies data through JSON, as saving or sending it would. */
export function copy<T>(data: T): T {
  return JSON.parse(JSON.stringify(data));
}
