import { compareProposalIds } from "@paxos/paxos/core";
import type { BaseChain, Constructor, ProposalId } from "@paxos/paxos";

export default function MySkipping(Base: Constructor<BaseChain>): Constructor<BaseChain> {
  return class extends Base {
    #carriedId: ProposalId | null = null;

    override advance(instanceNumber: number): void {
      const { proposalId, promises, leading } = this.paxos.proposer;
      super.advance(instanceNumber);
      if (proposalId === null || !leading || this.#isBeaten(proposalId)) return;
      const { proposer } = this.paxos;
      this.#carriedId = proposer.proposalId = proposalId;
      for (const name of promises.keys()) {
        proposer.promises.set(name, { type: "promise", proposalId, acceptedId: null, acceptedValue: null });
      }
    }

    #isBeaten(id: ProposalId): boolean {
      return compareProposalIds(this.paxos.acceptor.promisedId, id) > 0;
    }

    override get promisedEarlier(): boolean {
      return this.#carriedId !== null && this.#carriedId === this.paxos.proposer.proposalId;
    }
  };
}
