// Planted bugs that stall a cluster, or misreport its status, during a partial network partition.
import type { JoinMessage } from "../../protocol/messages.ts";
import { MasterNode, PlainNode } from "../../mod.ts";
import { QuorumCheck } from "../../node/membership/quorum_check.ts";
import { isStall } from "../../protocol/diagnostic.ts";
import { STALL_RULE } from "../drills/slow_links.ts";
import { Health } from "../../node/status/health.ts";
import { type BugDefinition, causing, PLAIN, WITH_MASTER, withBuggyParts, withChange } from "./bug.ts";
import { withParts } from "../world/with_parts.ts";

/** Believes that a majority always answers. */
export class DisabledQuorumCheck extends QuorumCheck {
  override get hasQuorum(): boolean {
    return true;
  }
}

class DropsForwardedJoinNode extends MasterNode {
  override receive(...[from, message]: Parameters<MasterNode["receive"]>): void {
    const isForwarded = message.type === "join" && (message as JoinMessage).for !== undefined;
    if (!isForwarded) super.receive(from, message);
  }
}

/** Believes that members which answer a client also answer each other. */
class CountsUnreachableHealth extends Health {
  override status(...[poll]: Parameters<Health["status"]>): ReturnType<Health["status"]> {
    return { ...super.status(poll), voters: this.node.state.members.names };
  }
}

const CountsUnreachableNode = withParts(PlainNode, { Health: CountsUnreachableHealth });

/** Believes that a quorum which answers also decides. */
class IgnoresProgressHealth extends Health {
  override status(...[poll]: Parameters<Health["status"]>): ReturnType<Health["status"]> {
    const status = super.status(poll);
    return { ...status, troubles: status.troubles.filter((trouble) => !isStall(trouble)) };
  }
}

const IgnoresProgressNode = withParts(PlainNode, { Health: IgnoresProgressHealth });

export const CONNECTION_BUGS: readonly BugDefinition[] = causing(["liveness"], [
  {
    // Only A's links work. Every other node reaches two of five nodes and keeps preparing higher IDs, each of which
    // invalidates the promises that A has collected.
    name: "prepares-without-majority",
    rule: "a node that no majority answers sends no prepare, and leaves its clients to one that a majority answers",
    ruleRef: "A3",
    source: "Ng, Haridi and Carbone, Omni-Paxos, EuroSys 2023, section 2",
    ...withBuggyParts({ QuorumCheck: DisabledQuorumCheck }, { ...PLAIN, nodes: 5 }),
  },
  {
    // All three nodes run and answer the operator, but A and B cannot reach each other.
    name: "status-counts-unreached",
    rule: "the status of a node counts only members that have answered this node",
    ruleRef: "A4",
    ...withChange({ nodeClass: CountsUnreachableNode }),
  },
  {
    // B and C answer A's polls, but never get its accept.
    name: "health-ignores-progress",
    rule: STALL_RULE,
    ruleRef: "A4",
    ...withChange({ nodeClass: IgnoresProgressNode }, { ...PLAIN, faults: ["links"] }),
  },
  {
    // A is master. C has lost its disk, and reaches only B.
    name: "master-admits-whom-it-hears",
    rule: "a member passes a join request on to the master, which may not reach the node that asks",
    ruleRef: "M5",
    ...withChange({ nodeClass: DropsForwardedJoinNode }, { ...WITH_MASTER, aimed: false }),
  },
]);
