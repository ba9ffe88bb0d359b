// Planted bugs in the creation of a cluster.
import { PlainNode } from "../../mod.ts";
import { Bootstrap } from "../../node/membership/bootstrap.ts";
import type { InitialMember } from "../../node/node_state.ts";
import { Voter } from "../../node/membership/voter.ts";
import type { Entry } from "../../store/entry.ts";
import { UNFILLED_SEAT } from "../../store/members.ts";
import type { Subject } from "../storms/subject.ts";
import { type BugDefinition, causing, PLAIN, withBuggyParts, withChange } from "./bug.ts";

const WITH_LOSSES: Subject = { ...PLAIN, founded: false, creation: "waitForAll", faults: ["losses"] };

class VotesInEmptySeat extends Voter {
  override get hasVote(): boolean {
    const { name, state: { members } } = this.node;
    return super.hasVote || members.seatOf(name) === UNFILLED_SEAT;
  }
}

/** Lists the silent initial members without their storage IDs, as long as they are a minority. */
class MajorityBootstrap extends Bootstrap {
  protected override heardAs(name: string): InitialMember | null {
    return super.heardAs(name) ??
      (this.#isLeftOut(name) ? { name, address: name, memory: "silent", firstInstance: 1 } : null);
  }

  protected override confirms(name: string): boolean {
    return super.confirms(name) || this.#isLeftOut(name);
  }

  #isLeftOut(name: string): boolean {
    return super.heardAs(name) === null && this.node.state.members.hasQuorum((other) => super.heardAs(other) !== null);
  }
}

class UnconfirmedBootstrap extends Bootstrap {
  protected override confirms(): boolean {
    return true;
  }
}

class IgnoresWaitForAll extends Bootstrap {
  override review(): void {
    super.review();
    this.create();
  }
}

class FixedClusterIdNode extends PlainNode {
  override learn(entry: Entry): void {
    super.learn(entry.clusterId === undefined ? entry : { ...entry, clusterId: "fixed" });
  }
}

export const BOOTSTRAP_BUGS: readonly BugDefinition[] = causing(["agreement"], [
  {
    // A and B have empty disks, which may have held votes. They choose x all the same.
    name: "founds-unasked",
    rule: "nobody votes in a seat that holds no storage ID",
    ruleRef: "M3",
    ...withBuggyParts({ Voter: VotesInEmptySeat }, WITH_LOSSES, ["promises", "proposals", "chain"]),
  },
  {
    // A and B lose their disks. They start an empty cluster, although C has all values.
    name: "majority-bootstraps",
    rule: "a bootstrap needs every initial member, because a silent one may have the data",
    ruleRef: "M4",
    ...withBuggyParts({ Bootstrap: MajorityBootstrap }, { ...WITH_LOSSES, founded: true }),
  },
  {
    // A and B lose their disks. A heartbeat arrives that C sent while it was empty, and they start a second cluster.
    name: "unconfirmed-bootstrap",
    rule: "a node bootstraps only when every initial member has confirmed the storage IDs of all",
    ruleRef: "M4",
    ...withBuggyParts({ Bootstrap: UnconfirmedBootstrap }, WITH_LOSSES),
  },
  {
    // All three lose their disks, and serve an empty store without being asked to.
    name: "bootstraps-without-request",
    rule: "without waitForAll, only a request creates a cluster",
    ruleRef: "M4",
    ...withBuggyParts({ Bootstrap: IgnoresWaitForAll }, { ...WITH_LOSSES, founded: true, creation: "request" }),
    kinds: ["validity"],
  },
  {
    // A creates the cluster, and loses its disk. A second one has the same ID, and another storage ID in A's seat.
    name: "cluster-id-omits-members",
    rule: "a cluster ID is a hash of the initial members and their storage IDs",
    ruleRef: "M13",
    ...withChange({ nodeClass: FixedClusterIdNode }, WITH_LOSSES),
    kinds: ["agreement", "chain"],
  },
]);
