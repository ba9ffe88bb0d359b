// Planted bugs that only an operator's actions reveal.
import { MasterNode, PlainNode } from "../../mod.ts";
import type { Entry } from "../../store/entry.ts";
import { type BugDefinition, WITH_MASTER, WITH_OPERATOR, withChange } from "./bug.ts";
import { UnpolledChanges } from "./skip_admission_checks.ts";

/** Proposes leases that do not state their duration, so that each node applies its own setting. */
class LeaseWithoutDurationNode extends MasterNode {
  override nextEntry(): Entry | null {
    const entry = super.nextEntry();
    return entry?.lease === undefined
      ? entry
      : { ...entry, lease: { node: entry.lease.node, memory: entry.lease.memory } };
  }
}

/** Skips instances as soon as it is asked to. */
class SkipsUnchosenNode extends PlainNode {
  override offer(): void {
    if (this.replication.instanceSkip.target > this.instanceNumber) this.advance(this.replication.instanceSkip.target);
    super.offer();
  }
}

export const OPERATION_BUGS: readonly BugDefinition[] = [
  {
    // B and C start once without their volumes, and A keeps their requests. The real B and C return and vote for their
    // own eviction.
    name: "join-outlives-sender",
    rule: "a join request counts only if its sender repeats it after a quorum has answered",
    ruleRef: "M14",
    ...withChange({ nodeClass: UnpolledChanges(PlainNode, ["admit"]) }, WITH_OPERATOR),
    kinds: ["liveness"],
  },
  {
    // C has lost its disk, and B is removed. A alone cannot readmit C.
    name: "removal-breaks-quorum",
    rule: "a member is removed only if the remaining ones have a live quorum",
    ruleRef: "M14",
    ...withChange({ nodeClass: UnpolledChanges(PlainNode, ["remove"]) }, WITH_OPERATOR),
    kinds: ["liveness"],
  },
  {
    // A moves from instance 5 to 8 by itself, while B and C decide instance 5.
    name: "skips-without-decision",
    rule: "the instance number moves forward only by a chosen entry",
    ruleRef: "M15",
    ...withChange({ nodeClass: SkipsUnchosenNode }, WITH_OPERATOR),
    kinds: ["agreement", "chain"],
  },
  {
    // A counts 2 s for its lease. B and C count 1 s or less, and elect B.
    name: "lease-without-duration",
    rule: "a lease lasts as long as its entry says, whatever a node's own setting is",
    ruleRef: "L12",
    ...withChange({ nodeClass: LeaseWithoutDurationNode }, { ...WITH_MASTER, faults: ["operator"] }),
    kinds: ["mastership", "linearizability"],
  },
];
