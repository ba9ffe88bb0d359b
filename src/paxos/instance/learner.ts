import { compareProposalIds, type ProposalId, sameProposalId } from "./proposal_id.ts";
import type { AcceptedMessage } from "./messages.ts";

/** A learner's state as plain data. */
export interface LearnerState {
  /** The proposal that a quorum has accepted, if the learner knows it. */
  readonly chosenId: ProposalId | null;
  /** The highest ID that each acceptor is known to have accepted. */
  readonly votes: readonly (readonly [acceptor: string, proposalId: ProposalId])[];
}

/**
 * Notices when a quorum has accepted one proposal. It never adds up votes for different IDs, even if the value is the
 * same.
 *
 * It keeps only the highest vote of each acceptor, so it needs little memory however long proposers compete. A
 * forgotten vote is like a lost message: votes for a higher ID will decide the instance.
 *
 * Source: Lamport, *Paxos Made Simple*, section 2.3.
 */
export class Learner {
  /** The proposal that a quorum has accepted. This never changes again. */
  chosenId: ProposalId | null = null;
  /** The highest ID that each acceptor is known to have accepted. */
  votes: Map<string, ProposalId> = new Map();

  /** `quorumSize` is the number of acceptors that must accept the same ID. */
  constructor(readonly quorumSize: number) {}

  /** Counts a vote. Returns the chosen ID as soon as there is one. */
  receiveAccepted(from: string, { proposalId }: AcceptedMessage): ProposalId | null {
    if (compareProposalIds(proposalId, this.votes.get(from) ?? null) > 0) this.votes.set(from, proposalId);
    if (this.chosenId === null && this.acceptedBy(proposalId).length >= this.quorumSize) this.chosenId = proposalId;
    return this.chosenId;
  }

  /** The acceptors that are known to have accepted the proposal. */
  acceptedBy(proposalId: ProposalId): string[] {
    const acceptors: string[] = [];
    for (const [acceptor, vote] of this.votes) if (this.countsFor(vote, proposalId)) acceptors.push(acceptor);
    return acceptors;
  }

  /** Whether a vote counts for the proposal. */
  protected countsFor(vote: ProposalId, proposalId: ProposalId): boolean {
    return sameProposalId(vote, proposalId);
  }

  /** Returns the learner's state as plain data. */
  save(): LearnerState {
    return { chosenId: this.chosenId, votes: [...this.votes] };
  }

  /** Restores what `save` returned. */
  restore({ chosenId, votes }: LearnerState): void {
    this.chosenId = chosenId;
    this.votes = new Map(votes);
  }
}
