import type { AcceptMessage, BaseChain, Constructor } from "@paxos/paxos";

const RESEND_MS = 200;
const BACKOFF_MS = 50;
const TAKEOVER_MS = 2000;

export default function MyResolution(Base: Constructor<BaseChain>): Constructor<BaseChain> {
  return class extends Base {
    #isRefused = false;
    #backoffMs = BACKOFF_MS;

    #prepare(): void {
      this.#isRefused = false;
      const prepare = this.paxos.prepare();
      this.paxos.proposeValue(this.nextEntry());
      this.broadcast(prepare);
      this.out.setTimer("retry", RESEND_MS);
    }

    #watch(): void {
      if (this.paxos.proposer.proposalId === null) this.out.setTimer("retry", TAKEOVER_MS);
    }

    override start(): void {
      super.start();
      this.#watch(); // A vote survives a restart.
    }

    override decisionWanted(): void {
      super.decisionWanted();
      if (this.paxos.proposer.proposalId === null) this.#prepare();
    }

    override acceptLeaves(accept: AcceptMessage<unknown>): void {
      super.acceptLeaves(accept);
      if (!this.#isRefused) this.out.setTimer("retry", RESEND_MS);
    }

    override proposalRefused(): void {
      super.proposalRefused();
      if (this.#isRefused) return;
      this.#isRefused = true;
      this.out.setTimer("retry", this.#backoffMs * (1 + this.env.random()));
      this.#backoffMs = Math.min(2 * this.#backoffMs, 5000);
    }

    override peerDrives(isNew: boolean): void {
      super.peerDrives(isNew);
      this.#watch(); // The peer may crash.
    }

    override timerFired(name: string): void {
      super.timerFired(name);
      if (name !== "retry" || !this.isDecisionNeeded) return;
      const { proposalId, accept, leading } = this.paxos.proposer;
      if (proposalId === null || this.#isRefused || (leading && accept === null)) return this.#prepare();
      this.broadcast(accept ?? { type: "prepare", proposalId });
      this.out.setTimer("retry", RESEND_MS);
    }

    override advance(instanceNumber: number): void {
      super.advance(instanceNumber);
      [this.#isRefused, this.#backoffMs] = [false, BACKOFF_MS];
      this.out.cancelTimer("retry");
    }
  };
}
