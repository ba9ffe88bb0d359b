import type { BaseChain } from "../../paxos/chain/chain.ts";
import type { BaseSnapshotMessage } from "../../paxos/chain/messages.ts";
import type { Constructor } from "../../paxos/strategies/constructor.ts";
import { Lease } from "../../node/strategies/lease/lease.ts";
import { type Entry, LEASE_MS } from "./exercise_chain.ts";

/** Candidates wait up to this long at random, to avoid duels. */
const ELECTION_SPREAD_MS = 100;

/**
 * Runs the server's `Lease` on the standalone chain. `MasterLease` itself needs the members and sessions of the
 * server's chain.
 */
export function ShippedLease(Base: Constructor<BaseChain>): Constructor<BaseChain> {
  return class ShippedLease extends Base {
    readonly #lease = new Lease(LEASE_MS);

    get isMaster(): boolean {
      return this.#lease.isMaster(this.env.now());
    }

    override start(): void {
      super.start();
      this.#lease.begin(this.name, this.env.now(), this.instanceNumber === 0 ? 0 : LEASE_MS);
      this.#setTimer();
    }

    override nextEntry(): unknown {
      const nowMs = this.env.now();
      if (this.isMaster && !this.#lease.isRenewalDue(nowMs)) return super.nextEntry();
      return this.#lease.allowsVoteFor(this.name, nowMs) ? { master: this.name, proposedAtMs: nowMs } : null;
    }

    override learn(entry: Entry): void {
      if (typeof entry !== "string") {
        if (entry.master === this.name) this.#lease.originate(this.instanceNumber, entry.proposedAtMs);
        this.#lease.learn({ node: entry.master, memory: entry.master }, this.instanceNumber, this.env.now());
        this.#setTimer();
      }
      super.learn(entry);
    }

    override catchUp(from: string, message: BaseSnapshotMessage<unknown>): void {
      if (message.instanceNumber > this.instanceNumber) {
        this.#lease.skipped(this.isMaster ? { node: this.name, memory: this.name } : "unknown", this.env.now());
        this.#setTimer();
      }
      super.catchUp(from, message);
    }

    override timerFired(name: string): void {
      super.timerFired(name);
      if (name !== "lease") return;
      this.offerSoon();
      if (this.#lease.nextChangeMs(this.env.now()) !== null) this.#setTimer();
    }

    #setTimer(): void {
      const nowMs = this.env.now();
      const waitMs = (this.#lease.nextChangeMs(nowMs) ?? nowMs) - nowMs;
      this.out.setTimer("lease", waitMs + 1 + this.env.random() * ELECTION_SPREAD_MS);
    }
  };
}
