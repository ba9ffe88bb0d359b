import { type ProposalId, sameProposalId } from "../paxos/instance/proposal_id.ts";

/**
 * Records who can count this node's votes. It observes what the node sends, so it holds for any strategy.
 *
 * @internal
 */
export class SentVotes {
  /** The latest instance with a vote. */
  #instanceNumber = -1;
  #privateId: ProposalId | null = null;

  /** Call this for each recipient of a vote, including the node itself. */
  sent(to: string, instanceNumber: number, proposalId: ProposalId): void {
    const isOnlyVote = instanceNumber !== this.#instanceNumber || sameProposalId(proposalId, this.#privateId);
    this.#instanceNumber = instanceNumber;
    this.#privateId = isOnlyVote && to === proposalId.node ? proposalId : null;
  }

  /** Call this if an earlier process has voted in the instance, because its recipients are unknown. */
  restored(instanceNumber: number): void {
    this.#instanceNumber = instanceNumber;
    this.#privateId = null;
  }

  /**
   * Returns the proposal if it is the only one with this node's vote in the instance, and only its proposer was told.
   */
  privateIn(instanceNumber: number): ProposalId | null {
    return instanceNumber === this.#instanceNumber ? this.#privateId : null;
  }
}
