// A strategy of one's own, in the place of `Resolution`: `paxos serve A --node tests/strategies/own_strategy.ts` runs it.
import { type Constructor, ReplicatedValue, Synchronization } from "../../src/mod.ts";

/** Whenever a timer goes off and something is undecided, it tries under a new ID: it never sends again, and never makes room. */
function Stubbornness<B extends Constructor<ReplicatedValue>>(Base: B): B {
  return class Stubbornness extends Base {
    override decisionWanted(): void {
      super.decisionWanted();
      if (this.paxos.proposer.proposalId === null) this.#drive();
    }

    override timerFired(name: string): void {
      super.timerFired(name);
      const isUndecided = this.paxos.acceptor.acceptedId !== null || this.reads.wantDecision;
      if (isUndecided || this.nextEntry() !== null) this.#drive();
    }

    #drive(): void {
      if (!this.mayVoteFor(this.name)) return;
      const prepare = this.paxos.prepare();
      this.paxos.proposeValue(this.nextEntry());
      this.broadcast(prepare);
      this.out.setTimer("again", 100 * (1 + this.env.random()));
    }
  };
}

/** A node like any other, but stubborn. */
export default class StubbornNode extends Stubbornness(Synchronization(ReplicatedValue)) {}
