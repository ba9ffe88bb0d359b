// deno-lint-ignore-file no-unused-vars verbatim-module-syntax
// Exercise 4: skipping phase 1. Grade it with: paxos exercise 4
//
// An acceptor keeps its promise in all later instances. So a proposer that has a quorum of promises needs no prepare
// for its next value. Carry them over: a proposer with an ID and a quorum of promises sends its accept at once.
//
//   proposer.proposalId             its ID, or null
//   proposer.promises               a Map from an acceptor's name to its promise for that ID:
//                                   { type: "promise", proposalId, acceptedId, acceptedValue }
//   proposer.leading                whether those are a quorum, of three or five nodes
//   this.paxos.acceptor.promisedId  the highest ID that this node's own acceptor has promised
//
// What you print with console.log appears in the story of a failure.
import { compareProposalIds } from "@paxos/paxos/core";
import type { BaseChain, Constructor } from "@paxos/paxos";

export default function MySkipping(Base: Constructor<BaseChain>): Constructor<BaseChain> {
  return class extends Base {
    /** Begins a later instance, with a new proposer that has no ID and no promises. */
    override advance(instanceNumber: number): void {
      const before = this.paxos.proposer;
      super.advance(instanceNumber);
      const proposer = this.paxos.proposer;
      // TODO: When are the old promises still good? What do they say about the new instance?
    }

    /**
     * Whether the current proposal skips phase 1. Then the chain adds the previous decision to the accept, as it
     * does to a prepare.
     */
    override get promisedEarlier(): boolean {
      return false;
    }
  };
}
