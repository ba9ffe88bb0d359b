// Planted bugs that trust a replica with a wrong state.
import { StateChecksums } from "../../node/replication/state_checksums.ts";
import type { Subject } from "../storms/subject.ts";
import { type BugDefinition, causing, PLAIN, withBuggyParts } from "./bug.ts";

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
]);
