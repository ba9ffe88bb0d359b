// Exercise 2: resolution. Grade it with: paxos exercise 2
//
// The chain is passive. This strategy starts phase 1 once, and the chain starts phase 2 when a quorum has promised. If
// a message is lost or refused, or the proposer crashes, nothing more happens. Drive every instance to a decision.
//
//   this.out.setTimer(name, ms)     calls timerFired(name) once; setting it again replaces it
//   this.out.cancelTimer(name)
//   this.env.random()               a number from 0 to 1
//   this.isDecisionNeeded           whether a client waits, or this node has accepted something undecided
//   this.paxos.proposer.proposalId  this node's ID in this instance, or null
//   this.paxos.proposer.accept      the accept that it has sent under that ID, or null
//   this.paxos.acceptor.acceptedId  its latest vote in this instance, or null
//   this.broadcast(message)         sends an accept, or { type: "prepare", proposalId }, to all nodes
//
// Fields of your class are lost in a crash. What you print with console.log appears in the story of a failure.
import type { AcceptMessage, BaseChain, Constructor } from "@paxos/paxos";

export default function MyResolution(Base: Constructor<BaseChain>): Constructor<BaseChain> {
  return class extends Base {
    /** Starts phase 1 under a new ID, which cancels this node's earlier attempt. */
    #prepare(): void {
      const prepare = this.paxos.prepare();
      this.paxos.proposeValue(this.nextEntry());
      this.broadcast(prepare);
    }

    /** Called at startup. After a crash, the acceptor still has its promise and its vote. */
    override start(): void {
      super.start();
    }

    /** Called whenever this node has an entry to propose, and has sent no accept yet. */
    override decisionWanted(): void {
      super.decisionWanted();
      if (this.paxos.proposer.proposalId === null) this.#prepare();
    }

    /** Called just before this node broadcasts an accept. With exercise 4, no prepare may have come before it. */
    override acceptLeaves(accept: AcceptMessage<unknown>): void {
      super.acceptLeaves(accept);
    }

    /** Called for each nack of this node's current ID. Only a higher ID can succeed now, but so may the rival. */
    override proposalRefused(): void {
      super.proposalRefused();
    }

    /** Called after this node has answered another's prepare or accept. That proposer may crash before it finishes. */
    override peerDrives(isNew: boolean): void {
      super.peerDrives(isNew);
    }

    /** Called for your timers, and for those of the chain and the other strategies. */
    override timerFired(name: string): void {
      super.timerFired(name);
    }

    /** Begins the next instance, with a new this.paxos. If an entry still waits, decisionWanted follows. */
    override advance(instanceNumber: number): void {
      super.advance(instanceNumber);
    }
  };
}
