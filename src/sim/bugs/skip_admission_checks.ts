import { MachineCheck } from "../../machine/deploys/machine_check.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import { MemberChanges } from "../../node/membership/member_changes.ts";
import type { MemberChange } from "../../store/members.ts";
import type { Constructor } from "../../paxos/strategies/constructor.ts";
import { withParts } from "../world/with_parts.ts";

/** Assumes that every peer has this node's state machine, without waiting for its heartbeat. */
export class SingleMachineCheck extends MachineCheck {
  override knows(): boolean {
    return true;
  }
}

/**
 * Admits nodes without checking their state machine, which is safe when there is only one. Bugs
 * that depend on the timing of an admission are then found sooner, with shorter counterexamples.
 */
export function SkipAdmissionChecks<B extends Constructor<ReplicatedValue>>(Base: B): B {
  return withParts(UnpolledChanges(Base), { MachineCheck: SingleMachineCheck });
}

/**
 * Queues these kinds of membership change at once and for good, without the poll of M14, which would lengthen other
 * bugs' counterexamples.
 */
export function UnpolledChanges<B extends Constructor<ReplicatedValue>>(
  Base: B,
  kinds: readonly MemberChange["kind"][] = ["admit", "remove"],
): B {
  class Unpolled extends MemberChanges {
    override add(change: MemberChange, untilMs: number, isForced: boolean): void {
      if (!kinds.includes(change.kind)) return super.add(change, untilMs, isForced);
      this.node.replication.proposals.addChange(change);
      this.node.offerSoon();
    }

    override keepsQuorum(change: MemberChange, isLive: (name: string) => boolean): boolean {
      return kinds.includes(change.kind) || super.keepsQuorum(change, isLive);
    }
  }
  return withParts(Base, { MemberChanges: Unpolled });
}
