// Exercise 3: synchronization. Grade it with: paxos exercise 3
//
// A node votes only in its current instance, so one that has missed a decision is of no use until it catches up. The
// chain notices when a peer is at another instance, and installs a newer snapshot, but it never asks for one or sends
// one.
//
//   this.peers               the names of the other nodes
//   this.sendSnapshot(name)  sends the whole state, which is expensive
//   this.env.now()           this node's clock, in milliseconds
//   this.env.random()        a number from 0 to 1
//
// Fields of your class are lost in a crash. What you print with console.log appears in the story of a failure.
import type { BaseChain, Constructor } from "@paxos/paxos";

export default function MySynchronization(Base: Constructor<BaseChain>): Constructor<BaseChain> {
  return class extends Base {
    /** Tells a peer where this node is. If they differ, the peer's peerIsBehind or peerIsAhead is called. */
    #sendPosition(name: string): void {
      this.out.send(name, { type: "sync", instanceNumber: this.instanceNumber });
    }

    /** Called at startup, also after a crash. */
    override start(): void {
      super.start();
    }

    /** Called about every 5 s. */
    override syncIntervalElapsed(): void {
      super.syncIntervalElapsed();
    }

    /** Called for each message which shows that the peer is at an earlier instance. */
    override peerIsBehind(name: string): void {
      super.peerIsBehind(name);
    }

    /** Called for each message which shows that the peer knows a decision that this node lacks. */
    override peerIsAhead(name: string): void {
      super.peerIsAhead(name);
    }
  };
}
