// deno-lint-ignore-file no-unused-vars verbatim-module-syntax
// Exercise 6: counting promises and votes. Grade it with: paxos exercise 6
//
// A proposer may send its accept when a quorum has promised its ID, and a value is chosen when a quorum has accepted
// one proposal. As it stands, this class counts messages. But the network duplicates and reorders them, acceptors
// answer a repeated question again, and a reply can arrive long after its proposal was given up.
//
// There are up to seven nodes. Each makes a new counter for every instance, and after a crash. Its own acceptor's
// replies arrive like the others.
//
// An ID is { number, node }, and equal IDs need not be the same object. sameProposalId(a, b) compares two, and
// formatProposalId(id) returns a text such as "2.B". What you print with console.log appears in the story of a failure.
import {
  type AcceptedMessage,
  formatProposalId,
  type PromiseMessage,
  type ProposalId,
  sameProposalId,
} from "@paxos/paxos/core";

export default class MyCounter {
  #promises = 0;
  #votes = 0;

  constructor(readonly quorumSize: number) {}

  /** Called whenever this node begins phase 1 under a new ID. */
  prepare(proposalId: ProposalId): void {
    // TODO: What are the promises so far worth now?
  }

  /** Returns whether a quorum has promised the latest ID. Called for each promise after a prepare, until it has. */
  receivePromise(from: string, { proposalId }: PromiseMessage<unknown>): boolean {
    // TODO: Which promises must not count?
    return ++this.#promises >= this.quorumSize;
  }

  /** Returns whether a quorum has accepted this ID. Called for the votes for every node's proposals, until one has. */
  receiveAccepted(from: string, { proposalId }: AcceptedMessage): boolean {
    // TODO: Which votes may be added up?
    return ++this.#votes >= this.quorumSize;
  }
}
