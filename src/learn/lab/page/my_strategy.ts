// A resolution strategy to complete. Test it with: paxos sim --node my_strategy.ts
import { ReplicatedValue, Synchronization } from "@paxos/paxos";

export default class MyNode extends Synchronization(ReplicatedValue) {
  /** Called when a client needs the current instance to be decided. */
  override decisionWanted(): void {
    super.decisionWanted();
    if (this.paxos.proposer.proposalId === null) this.propose();
  }

  /** Starts phase 1 under a new ID. The chain starts phase 2 when a quorum has promised. */
  propose(): void {
    if (!this.mayVoteFor(this.name)) return;
    const prepare = this.paxos.prepare();
    this.paxos.proposeValue(this.nextEntry());
    this.broadcast(prepare);
    // TODO 1: Any message may be lost. Set a timer: this.out.setTimer("retry", milliseconds).
    // Proposers that retry in lockstep duel. this.env.random() returns a number from 0 to 1.
  }

  /** Called for your timers, and periodically for those of the chain. */
  override timerFired(name: string): void {
    super.timerFired(name);
    // TODO 2: Try again, but only if there is something to decide.
  }

  /** Whether an accepted value, an update or a read is waiting for the current instance. */
  get isUndecided(): boolean {
    return this.isDecisionNeeded;
  }
}
