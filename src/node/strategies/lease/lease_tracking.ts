import type { ReplicatedValue } from "../../replicated_value.ts";
import type { ExtensionRequestMessage, SnapshotMessage } from "../../../protocol/messages.ts";
import type { Constructor } from "../../../paxos/strategies/constructor.ts";
import { Lease } from "./lease.ts";

/** The part that `Following` and `MasterLease` share: a `Lease` that restricts voting and is updated from snapshots. */
export function LeaseTracking<B extends Constructor<ReplicatedValue>>(
  Base: B,
): B & Constructor<{ readonly lease: Lease }> {
  return class LeaseTracking extends Base {
    /** The last extension that this node has confirmed. */
    #confirmed = "";
    readonly lease: Lease = new Lease(this.settings.leaseWindowMs);

    override get leaseGuard(): Lease {
      return this.lease;
    }

    override get otherMaster(): string | null {
      const holder = this.lease.holder(this.env.now());
      return holder === null || holder.node === this.name ? null : holder.node;
    }

    /** Confirms a `LeaseExtension`. The answer to a probe refuses it. */
    confirmExtension(from: string, { idleAt, number }: ExtensionRequestMessage): boolean {
      if (idleAt !== this.instanceNumber) return false;
      const { lease, out, membership: { polls: { position } } } = this;
      const holder = lease.holder(this.env.now());
      if (position.hasAccepted || holder?.node !== from || holder.windowMs === undefined) return false;
      out.send(from, { type: "position", ...position, extended: number });
      // The master counts from its first request, so a repetition need not delay its successor.
      const id = `${idleAt} ${number}`;
      if (id === this.#confirmed) return true;
      this.#confirmed = id;
      lease.restore({ ...lease.save(), known: { holder, untilMs: this.env.now() + holder.windowMs } });
      if (from !== this.name && this.leaseStatus().mode === "master") {
        out.put({ kind: "lease", change: "renewed", holder: from, forMs: holder.windowMs });
      }
      return true;
    }

    override catchUp(from: string, message: SnapshotMessage): void {
      const nowMs = this.env.now();
      const { instanceNumber, snapshot: { leaseWindowMs }, hasVote } = message;
      // Only voters hear of extensions, so nobody else can release this node from one.
      const mayBeExtended = !hasVote && leaseWindowMs !== undefined && this.lease.view(nowMs) !== "none";
      const view = message.lease === "none" && mayBeExtended ? "unknown" : message.lease;
      if (instanceNumber > this.instanceNumber) this.lease.skipped(view, nowMs, leaseWindowMs);
      else if (instanceNumber === this.instanceNumber) this.lease.adoptView(view, nowMs);
      super.catchUp(from, message);
    }
  };
}
