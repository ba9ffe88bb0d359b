import type { Chain } from "../../node/chain.ts";
import type { SnapshotMessage } from "../../protocol/messages.ts";
import type { Constructor } from "../constructor.ts";
import { Lease } from "./lease.ts";

/** The part that `Following` and `MasterLease` share: a `Lease` that restricts voting and is updated from snapshots. */
export function LeaseTracking<B extends Constructor<Chain>>(Base: B): B & Constructor<{ readonly lease: Lease }> {
  return class LeaseTracking extends Base {
    readonly lease: Lease = new Lease(this.settings.leaseWindowMs);

    override get leaseGuard(): Lease {
      return this.lease;
    }

    override get otherMaster(): string | null {
      const holder = this.lease.holder(this.env.now());
      return holder === null || holder.node === this.name ? null : holder.node;
    }

    override catchUp(from: string, message: SnapshotMessage): void {
      const nowMs = this.env.now();
      const { instanceNumber, lease, snapshot } = message;
      if (instanceNumber > this.instanceNumber) this.lease.skipped(lease, nowMs, snapshot.leaseWindowMs);
      else if (instanceNumber === this.instanceNumber) this.lease.hear(lease, nowMs);
      super.catchUp(from, message);
    }
  };
}
