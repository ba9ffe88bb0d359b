import { compareProposalIds, type ProposalId, sameProposalId } from "./proposal_id.ts";
import type { AcceptedMessage, AcceptMessage, NackMessage, PrepareMessage, PromiseMessage } from "./messages.ts";

/** What an acceptor must remember after a crash. */
export type AcceptorState<V = string> = Readonly<Pick<Acceptor<V>, "promisedId" | "acceptedId" | "acceptedValue">>;

/**
 * The durable role in Paxos. It makes promises, and accepts every proposal that no promise forbids.
 *
 * Its replies are binding, so persist its state before sending one.
 *
 * Source: Lamport, *Paxos Made Simple*, section 2.2 (P1a).
 */
export class Acceptor<V = string> {
  /** The highest promised ID. */
  promisedId: ProposalId | null = null;
  /** The highest ID that it has accepted. */
  acceptedId: ProposalId | null = null;
  /** The value accepted under that ID. */
  acceptedValue: V | null = null;

  /** Promises the ID unless a higher one was promised. A duplicate prepare gets the same promise. */
  receivePrepare({ proposalId }: PrepareMessage): PromiseMessage<V> | NackMessage {
    if (compareProposalIds(proposalId, this.promisedId) < 0) return this.refuse(proposalId);
    this.promisedId = proposalId;
    return { type: "promise", proposalId, acceptedId: this.acceptedId, acceptedValue: this.acceptedValue };
  }

  /** Accepts the proposal, unless it has promised a higher ID. Accepting also promises the ID. */
  receiveAccept({ proposalId, value }: AcceptMessage<V>): AcceptedMessage | NackMessage {
    if (compareProposalIds(proposalId, this.promisedId) < 0) return this.refuse(proposalId);
    // A proposer sends only one value per ID. Another value can only come from a second process that runs on a copy of
    // its disk.
    const isRepeated = sameProposalId(proposalId, this.acceptedId);
    if (isRepeated && JSON.stringify(value) !== JSON.stringify(this.acceptedValue)) return this.refuse(proposalId);
    this.promisedId = this.acceptedId = proposalId;
    this.acceptedValue = value;
    return { type: "accepted", proposalId };
  }

  /** Builds a nack. */
  protected refuse(proposalId: ProposalId): NackMessage {
    return { type: "nack", proposalId, promisedId: this.promisedId };
  }

  /** Returns the acceptor's state as plain data. */
  save(): AcceptorState<V> {
    return { promisedId: this.promisedId, acceptedId: this.acceptedId, acceptedValue: this.acceptedValue };
  }

  /** Restores what `save` returned. */
  restore(state: AcceptorState<V>): void {
    ({ promisedId: this.promisedId, acceptedId: this.acceptedId, acceptedValue: this.acceptedValue } = state);
  }
}
