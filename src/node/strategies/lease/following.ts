import type { PaxosMessage } from "../../../paxos/instance/messages.ts";
import type { ReplicatedValue } from "../../replicated_value.ts";
import type { Outbox, TimerName } from "../../outbox.ts";
import type { Entry } from "../../../store/entry.ts";
import type { SnapshotMessage } from "../../../protocol/messages.ts";
import type { Constructor } from "../../../paxos/strategies/constructor.ts";
import type { Lease } from "./lease.ts";
import { LeaseTracking } from "./lease_tracking.ts";

/** What `Following` adds to a node. */
export interface Followed {
  /** What this node knows about the lease. */
  readonly lease: Lease;
}

/**
 * Lets a node that never becomes master work beside nodes that do. Without a master, any node can propose. While there
 * is a lease, this node votes only for its holder, and sends clients there.
 *
 * So `--master` can be switched on and off one node at a time: a lease binds all nodes, whatever they were started
 * with.
 */
export function Following<B extends Constructor<ReplicatedValue>>(Base: B): B & Constructor<Followed> {
  return class Following extends LeaseTracking(Base) implements Followed {
    declare readonly out: Outbox<TimerName>;

    /** Nobody may learn a decision before the master does, because it answers reads alone. */
    override broadcast(message: PaxosMessage<Entry>, beforeSave?: boolean): void {
      if (message.type !== "accepted" || message.proposalId.node !== this.otherMaster) {
        return super.broadcast(message, beforeSave);
      }
      this.out.send(message.proposalId.node, this.addressed(message));
    }

    override learn(entry: Entry): void {
      if (entry.lease !== undefined) this.lease.learn(entry.lease, this.instanceNumber, this.env.now());
      super.learn(entry);
      if (entry.lease !== undefined) this.#follow();
    }

    override catchUp(from: string, message: SnapshotMessage): void {
      super.catchUp(from, message);
      this.#follow();
    }

    override timerFired(name: TimerName): void {
      super.timerFired(name);
      if (name === "lease") this.#follow();
    }

    override leaseStatus(): ReturnType<ReplicatedValue["leaseStatus"]> {
      const { otherMaster: master } = this;
      const leaseRemainingMs = master === null ? null : this.lease.remainingMs(this.env.now());
      return { ...super.leaseStatus(), master, leaseRemainingMs };
    }

    /** Redirects clients to the master, and sets a timer to resume pending work when the lease expires. */
    #follow(): void {
      const nowMs = this.env.now();
      const nextMs = this.lease.nextChangeMs(nowMs);
      this.execution.redirectAll();
      // Add a millisecond, so that a timer that fires slightly early still sees the deadline as passed.
      if (nextMs !== null) this.out.setTimer("lease", nextMs - nowMs + 1);
    }
  };
}
