import type { PaxosMessage } from "../paxos/messages.ts";
import type { Entry } from "../node/entry.ts";
import type { Chain } from "../node/chain.ts";
import type { Constructor } from "./constructor.ts";

/** How long the proposer waits to piggyback a decision on its next proposal before it sends a separate message. */
export const TELL_MS = 10;

/**
 * Only the proposer counts the votes for its proposal. Its next proposal tells the others what was decided. So a decision among three nodes
 * takes four messages instead of eight.
 *
 * Source: Lamport, *Paxos Made Simple*, section 2.3.
 */
export function DistinguishedLearner<B extends Constructor<Chain>>(Base: B): B {
  return class DistinguishedLearner extends Base {
    override broadcast(message: PaxosMessage<Entry>, beforeSave?: boolean): void {
      if (message.type === "accepted") this.out.send(message.proposalId.node, this.addressed(message));
      else super.broadcast(message, beforeSave);
    }

    override learn(entry: Entry): void {
      const hasProposed = this.paxos.proposer.accept !== null;
      super.learn(entry);
      if (hasProposed) this.out.setTimer("tell", TELL_MS);
    }

    override timerFired(name: string): void {
      super.timerFired(name);
      const { instanceNumber, decidedId } = this;
      if (name !== "tell" || decidedId === null) return;
      // An accept in flight already carries the decision.
      if (this.paxos.proposer.accept !== null) return;
      for (const peer of this.peers) this.out.send(peer, { type: "sync", instanceNumber, decidedId });
    }
  };
}
