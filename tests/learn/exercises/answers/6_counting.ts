import {
  type AcceptedMessage,
  formatProposalId,
  type PromiseMessage,
  type ProposalId,
  sameProposalId,
} from "@paxos/paxos/core";

export default class MyCounter {
  #currentId: ProposalId | null = null;
  #promisers = new Set<string>();
  #voters = new Map<string, Set<string>>();

  constructor(readonly quorumSize: number) {}

  prepare(proposalId: ProposalId): void {
    this.#currentId = proposalId;
    this.#promisers.clear();
  }

  receivePromise(from: string, { proposalId }: PromiseMessage<unknown>): boolean {
    if (!sameProposalId(proposalId, this.#currentId)) return false;
    this.#promisers.add(from);
    return this.#promisers.size >= this.quorumSize;
  }

  receiveAccepted(from: string, { proposalId }: AcceptedMessage): boolean {
    const key = formatProposalId(proposalId);
    const voters = this.#voters.get(key) ?? new Set<string>();
    voters.add(from);
    this.#voters.set(key, voters);
    return voters.size >= this.quorumSize;
  }
}
