// Planted bugs that confuse two clusters, or two copies of a disk.
import { CopyDetector } from "../../node/membership/copy_detector.ts";
import { Identity } from "../../node/membership/identity.ts";
import { RollbackDetector } from "../../node/membership/rollback_detector.ts";
import { Succession } from "../../node/membership/succession.ts";
import type { Subject } from "../storms/subject.ts";
import { type BugDefinition, causing, PLAIN, WITH_COPIES, WITH_OPERATOR, withBuggyParts } from "./bug.ts";

const WITH_TWINS: Subject = { ...PLAIN, faults: ["hosts"] };

class IgnoresClusterId extends Identity {
  override admits(): boolean {
    return true;
  }
}

class KeepsFirstCluster extends Identity {
  override get isSearching(): boolean {
    return false;
  }
}

class VotesAtAnyAddress extends CopyDetector {
  override get isWaiting(): boolean {
    return false;
  }
}

/** Lets the node vote a while after its start, whether or not a majority has answered. */
class RollbackCheckTimesOut extends RollbackDetector {
  #untilMs = Infinity;

  override start(): void {
    this.#untilMs = this.node.env.now() + 5 * this.node.settings.foundingMs;
    super.start();
  }

  override get isAsking(): boolean {
    return super.isAsking && this.node.env.now() < this.#untilMs;
  }
}

class OutlivesRecovery extends Succession {
  protected override reasonToEnd(): null {
    return null;
  }
}

class YieldsToAnyAddress extends Succession {
  protected override isPeer(): boolean {
    return true;
  }
}

export const IDENTITY_BUGS: readonly BugDefinition[] = causing(["liveness"], [
  {
    // The cluster is created again, and the old C returns. It is at a later instance, so A installs its snapshot.
    name: "ignores-cluster-id",
    rule: "a message counts only if it has the cluster ID of its receiver",
    ruleRef: "M13",
    ...withBuggyParts({ Identity: IgnoresClusterId }, WITH_TWINS),
    kinds: ["chain", "agreement", "promises"],
  },
  {
    // B loses its disk. The first snapshot that it gets is from a node of an earlier cluster, which can admit nobody.
    name: "keeps-first-cluster",
    rule: "a node that was never admitted looks for another cluster while it reaches no majority of its own",
    ruleRef: "M13",
    ...withBuggyParts({ Identity: KeepsFirstCluster }, { ...WITH_TWINS, restless: true }),
  },
  {
    // A's disk is cloned. The original proposes x to B, and the clone proposes y to C under the same ID.
    name: "clone-votes",
    rule: "a storage ID votes only at its listed address, unless a quorum has moved",
    ruleRef: "M16",
    ...withBuggyParts({ CopyDetector: VotesAtAnyAddress }, WITH_TWINS),
    kinds: ["proposals", "agreement"],
  },
  {
    // B starts from an old copy and is cut off. When the network returns, it and the lagging C decide an instance
    // again.
    name: "rollback-check-times-out",
    rule: "a restarted node waits for a majority to confirm its state file, however long that takes",
    ruleRef: "M10",
    ...withBuggyParts({ RollbackDetector: RollbackCheckTimesOut }, WITH_COPIES),
    kinds: ["promises", "proposals", "agreement"],
  },
  {
    // A is recovered. B and C go on with the old cluster.
    name: "outlives-recovery",
    rule: "a node stops when a peer's cluster was recovered from its own",
    ruleRef: "M19",
    ...withBuggyParts({ Succession: OutlivesRecovery }, WITH_OPERATOR),
  },
  {
    // A copy of A is recovered on another host, as an exercise. B and C stop.
    name: "yields-to-any-address",
    rule: "a recovered node ends a cluster only from the address of the peer with its name",
    ruleRef: "M19",
    ...withBuggyParts({ Succession: YieldsToAnyAddress }, WITH_OPERATOR),
  },
]);
