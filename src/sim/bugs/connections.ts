// Planted bugs: connections are lost, and all machines work.
import type { JoinMessage } from "../../node/messages.ts";
import { MasterNode, PlainNode } from "../../mod.ts";
import { QuorumCheck } from "../../node/peers/quorum_check.ts";
import { Health } from "../../service/health.ts";
import { type Bug, changed, PLAIN, SOURCES, WITH_MASTER } from "./bug.ts";

/** Believes that a majority always answers. */
class CarelessReach extends QuorumCheck {
  override get hasQuorum(): boolean {
    return true;
  }
}

class DisturbingNode extends PlainNode {
  override readonly reach: QuorumCheck = new CarelessReach(this);
}

/** Asks the master for nothing on behalf of others. */
class SelfishNode extends MasterNode {
  override receive(...[from, message]: Parameters<MasterNode["receive"]>): void {
    const isPassedOn = message.type === "join" && (message as JoinMessage).for !== undefined;
    if (!isPassedOn) super.receive(from, message);
  }
}

/** Believes that members which answer a client also answer each other. */
class HopefulHealth extends Health {
  override status(...[poll]: Parameters<Health["status"]>): ReturnType<Health["status"]> {
    return { ...super.status(poll), voters: this.node.state.members.names };
  }
}

class HopefulNode extends PlainNode {
  override readonly health: Health = new HopefulHealth(this);
}

/** Bugs that stop a cluster, or misjudge it, although one node still reaches a majority. */
export const CONNECTION_BUGS: readonly Bug[] = [
  {
    // All connections are lost but those of A. The others reach two of five nodes, and prepare one higher ID after the other. Each ends the
    // promises that A has collected.
    name: "prepares-without-majority",
    rule: "a node that no majority answers sends no prepare, and leaves its clients to one that a majority answers",
    ruleRef: "section 4",
    source: "Ng, Haridi and Carbone, Omni-Paxos, EuroSys 2023, section 2",
    ...changed({ nodeClass: DisturbingNode }, { ...PLAIN, nodes: 5 }),
    kinds: ["liveness"],
  },
  {
    // All three nodes run and answer the operator, but A and B do not hear each other.
    name: "status-counts-unreached",
    rule: "the status of a node counts only members that have answered this node",
    ruleRef: "section 4",
    source: SOURCES.safety,
    ...changed({ nodeClass: HopefulNode }),
    kinds: ["liveness"],
  },
  {
    // A is master. C has lost its disk, and reaches only B.
    name: "master-admits-whom-it-hears",
    rule: "a member passes the request for a seat on to the master, which may not reach the node that asks",
    ruleRef: "M5",
    source: SOURCES.safety,
    ...changed({ nodeClass: SelfishNode }, { ...WITH_MASTER, aimed: false }),
    kinds: ["liveness"],
  },
];
