import type { BaseChain, BaseSnapshotMessage, Constructor } from "@paxos/paxos";

const LEASE_MS = 5000;
const MAX_DRIFT = 0.025;
const MASTER_MS = LEASE_MS * (1 - 2 * MAX_DRIFT);
const RENEW_MS = LEASE_MS / 3;

type LeaseEntry = { master: string; proposedAtMs: number };

export default function MyLease(Base: Constructor<BaseChain>): Constructor<BaseChain> {
  return class extends Base {
    #masterUntilMs = -Infinity;
    #proposeFromMs = -Infinity;

    get isMaster(): boolean {
      return this.env.now() < this.#masterUntilMs;
    }

    #proposeFrom(atMs: number): void {
      this.#proposeFromMs = atMs;
      this.out.setTimer("lease", atMs - this.env.now() + 1 + 50 * this.env.random());
    }

    #waitOneLease(): void {
      this.#masterUntilMs = -Infinity;
      this.#proposeFrom(this.env.now() + LEASE_MS);
    }

    override start(): void {
      super.start();
      this.#waitOneLease(); // It has forgotten the last one.
    }

    override nextEntry(): unknown {
      if (this.env.now() >= this.#proposeFromMs) return { master: this.name, proposedAtMs: this.env.now() };
      return this.isMaster ? super.nextEntry() : null;
    }

    override learn(entry: string | LeaseEntry): void {
      if (typeof entry !== "string" && entry.master !== this.name) this.#waitOneLease();
      else if (typeof entry !== "string") {
        this.#masterUntilMs = entry.proposedAtMs + MASTER_MS;
        this.#proposeFrom(entry.proposedAtMs + RENEW_MS);
      }
      super.learn(entry);
    }

    override catchUp(from: string, snapshot: BaseSnapshotMessage<unknown>): void {
      // While this node is master, no other lease can have begun.
      if (snapshot.instanceNumber > this.instanceNumber && !this.isMaster) this.#waitOneLease();
      super.catchUp(from, snapshot);
    }

    override timerFired(name: string): void {
      super.timerFired(name);
      if (name === "lease") this.offerSoon();
    }
  };
}
