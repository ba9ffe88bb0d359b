// Planted bugs that trust a wrong replica, an old copy of a disk or a dead cluster.
import { V1Peers } from "../../node/replica/compat/protocol_v1.ts";
import { Identity } from "../../node/replica/membership/identity.ts";
import { RollbackDetector } from "../../node/replica/membership/rollback_detector.ts";
import type { SnapshotHeader } from "../../node/protocol/messages.ts";
import { StateChecksums } from "../../node/replica/peers/state_checksums.ts";
import type { Subject } from "../storms/subject.ts";
import { type BugDefinition, causing, PLAIN, WITH_COPIES, withBuggyParts } from "./bug.ts";

const CORRUPTING: Subject = { ...PLAIN, faults: ["corruption"] };

class HashesOnlyMachine extends StateChecksums {
  protected override stateText(): string {
    return JSON.stringify(this.node.state.save().machine);
  }
}

class BelievesAnyPeer extends StateChecksums {
  protected override majoritySum(sumOf: (name: string) => number | undefined): number | undefined {
    const own = sumOf(this.node.name);
    return this.node.peers.map(sumOf).find((sum) => sum !== undefined && sum !== own);
  }
}

class KeepsTalking extends StateChecksums {
  override allows(): boolean {
    return true;
  }
}

class ForgetsVerdict extends StateChecksums {
  override restore(): void {}
}

class NeverResumes extends RollbackDetector {
  /** The check times out at protocol version 1, as it does when a peer runs release 0.1. */
  protected override get timesOut(): boolean {
    return this.node.state.version === 1;
  }

  override resumeIfSuspended(): void {}
}

class TakesSilenceForAge extends V1Peers {
  override has(name: string): boolean {
    return this.node.state.version === 1 && this.heartbeats.of(name) === null;
  }
}

class NeedsTwoClusterIds extends Identity {
  protected override isBetterCluster(from: string, message: SnapshotHeader): boolean {
    return message.snapshot.clusterId !== undefined && super.isBetterCluster(from, message);
  }
}

export const REPLICA_BUGS: readonly BugDefinition[] = causing(["liveness"], [
  {
    // C's member list changes. Its values are still right, so its checksum is too.
    name: "checksum-omits-members",
    rule: "a checksum covers all of the replicated state",
    ruleRef: "M17",
    ...withBuggyParts({ StateChecksums: HashesOnlyMachine }, CORRUPTING),
  },
  {
    // C is corrupt. A sees that they differ, and withdraws.
    name: "minority-outvotes",
    rule: "only a majority with one checksum outvotes a replica",
    ruleRef: "M17",
    ...withBuggyParts({ StateChecksums: BelievesAnyPeer }, CORRUPTING),
  },
  {
    // C is outvoted. A falls behind, and C brings it up to date with the wrong state.
    name: "outvoted-sends-snapshots",
    rule: "an outvoted replica gives its state to nobody",
    ruleRef: "M17",
    ...withBuggyParts({ StateChecksums: KeepsTalking }, CORRUPTING),
  },
  {
    // C is outvoted and restarts. It answers reads until the next comparison.
    name: "restart-forgets-verdict",
    rule: "an outvoted replica stays withdrawn after a restart",
    ruleRef: "M17",
    ...withBuggyParts({ StateChecksums: ForgetsVerdict }, CORRUPTING),
  },
  {
    // C starts alone from a copy made before the first decision. Its check times out, and a snapshot then gives it a
    // vote.
    name: "rollback-check-stays-off",
    rule: "a rollback check that ended without a majority resumes once the peers can answer it",
    ruleRef: "M10",
    ...withBuggyParts({ RollbackDetector: NeverResumes }, { ...WITH_COPIES, founded: false }),
    kinds: ["promises", "proposals", "agreement"],
  },
  {
    // Lost heartbeats keep a new cluster at protocol version 1. C starts alone from an old copy, and waits for no
    // report.
    name: "silent-peer-seems-old",
    rule: "only a peer that has shown that it runs an old release is excused from the rollback check",
    ruleRef: "M10",
    ...withBuggyParts({ V1Peers: TakesSilenceForAge }, { ...WITH_COPIES, founded: false }),
    kinds: ["promises", "proposals", "agreement"],
  },
  {
    // B loses its disk, and follows a node of an earlier cluster. The live one has no ID, because A runs an old
    // release.
    name: "stays-with-dead-cluster",
    rule: "a node that was never admitted also finds a live cluster that has no ID",
    ruleRef: "M13",
    ...withBuggyParts({ Identity: NeedsTwoClusterIds }, { ...PLAIN, restless: true, faults: ["hosts", "versions"] }),
  },
]);
