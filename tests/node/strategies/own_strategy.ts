// A custom strategy that replaces `Resolution`: `paxos serve A --node tests/node/strategies/own_strategy.ts` runs it.
import { type Constructor, ReplicatedValue, Synchronization } from "../../../src/mod.ts";

/** Retries an undecided instance under a new proposal ID on every timer, without retransmission or backoff. */
function NaiveResolution<B extends Constructor<ReplicatedValue>>(Base: B): B {
  return class NaiveResolution extends Base {
    override decisionWanted(): void {
      super.decisionWanted();
      if (this.paxos.proposer.proposalId === null) this.#drive();
    }

    override timerFired(name: string): void {
      super.timerFired(name);
      const isUndecided = this.paxos.acceptor.acceptedId !== null || this.execution.reads.wantDecision;
      if (isUndecided || this.nextEntry() !== null) this.#drive();
    }

    #drive(): void {
      if (!this.mayVoteFor(this.name)) return;
      const prepare = this.paxos.prepare();
      this.paxos.proposeValue(this.nextEntry());
      this.broadcast(prepare);
      this.out.setTimer("retry", 100 * (1 + this.env.random()));
    }
  };
}

export default class NaiveNode extends NaiveResolution(Synchronization(ReplicatedValue)) {}
