// Planted bugs in catching up by slices.
import { FollowingNode } from "../../mod.ts";
import type { Slice } from "../../protocol/messages.ts";
import { Donor } from "../../node/replication/transfer/donor.ts";
import { Stage } from "../../node/replication/transfer/stage.ts";
import { Transfer } from "../../node/replication/transfer/transfer.ts";
import type { Cursor } from "../../store/rows/changes.ts";
import type { Contents } from "../../store/rows/contents.ts";
import type { Subject } from "../storms/subject.ts";
import { type PartClasses, withParts } from "../world/with_parts.ts";
import { type BugDefinition, withChange } from "./bug.ts";
import { WITH_LOG } from "./journal.ts";

const REFILLING: Subject = { ...WITH_LOG, restless: true };
const UNDER_LOAD: Subject = { ...WITH_LOG, steadyWrites: true };
const WITH_STRAYS: Subject = { ...REFILLING, nodeClass: FollowingNode, faults: ["log", "hosts"] };

function planted(
  classes: PartClasses,
  control = REFILLING,
): Pick<BugDefinition, "subject" | "control" | "source" | "ruleRef"> {
  const nodeClass = withParts(control.nodeClass ?? FollowingNode, classes);
  return { ruleRef: "S12", ...withChange({ nodeClass }, control) };
}

function withStage(Kind: typeof Stage): PartClasses {
  return {
    Transfer: class extends Transfer {
      protected override createStage(clusterId: string, upTo: number | null): Stage {
        return new Kind(clusterId, upTo);
      }
    },
  };
}

class SendsOnlyPages extends Donor {
  protected override cut(contents: Contents, since: number, cursor: Cursor | null): readonly [Slice, number] {
    const [slice, weight] = super.cut(contents, since, cursor);
    return [cursor === null ? slice : { ...slice, changes: [] }, weight];
  }
}

class IgnoresGap extends Stage {
  protected override continues(): boolean {
    return this.upTo !== null;
  }
}

/**
 * Lacks both guards: `expects`, and the comparison of instances in `add`. It also keeps its own position. A stage that
 * went back to that of the slice would fetch the undone changes again, and so repair itself.
 */
class TakesStaleSlice extends Stage {
  override expects(): boolean {
    return true;
  }

  override add(slice: Slice, own: Contents | null): boolean {
    return super.add({ ...slice, upTo: Math.max(slice.upTo, this.upTo ?? 0) }, own);
  }
}

/** Applies the missed changes to the node's own store as they arrive. */
class WritesLiveStore extends Stage {
  override add(slice: Slice, own: Contents | null): boolean {
    const from = this.upTo ?? 0;
    const hasGrown = super.add(slice, own);
    if (!hasGrown || this.contents !== null) return hasGrown;
    for (const [instanceNumber, changes] of slice.changes) if (instanceNumber >= from) own?.replay(changes);
    return true;
  }
}

/** Fetches only changes whenever the node has a store, whichever cluster that is from. */
class BuildsOnOtherCluster extends Transfer {
  protected override isOwnCluster(): boolean {
    return true;
  }
}

/**
 * Sends all pages first, and then the changes since the first one. The copy is exact if the history still has those.
 */
class SendsChangesLast extends Donor {
  protected override cut(contents: Contents, since: number, cursor: Cursor | null): readonly [Slice, number] {
    if (cursor === null || since < 0) return super.cut(contents, since, cursor);
    const [page, weight] = contents.page(cursor, this.node.sizes.slice);
    return [{ since, upTo: since, changes: [], page }, weight];
  }
}

class SendsHalfPages extends Donor {
  protected override get pageWeight(): number {
    return super.pageWeight / 2;
  }
}

export const TRANSFER_BUGS: readonly BugDefinition[] = [
  {
    // C gets the page with x/1. That key changes before the last page, and C keeps the old value.
    name: "pages-only",
    rule: "a transfer carries the changes that are made between its pages",
    ...planted({ Donor: SendsOnlyPages }),
    kinds: ["chain"],
  },
  {
    // The donor no longer has the changes that C lacks, and starts over. C keeps what it has.
    name: "ignores-gap",
    rule: "a transfer starts over if changes are missing between two slices",
    ...planted(withStage(IgnoresGap)),
    kinds: ["chain", "liveness"],
  },
  {
    // A page with x/1 is delayed. C asks again, and gets a change of x/1. Then the page arrives, and undoes it.
    name: "takes-stale-slice",
    rule: "a transfer ignores a page that is older than the changes it has",
    // Storms have shown it only with five nodes.
    ...planted(withStage(TakesStaleSlice), { ...WITH_LOG, nodes: 5 }),
    kinds: ["chain"],
  },
  {
    // C gets the first of the changes that it has missed. It then learns its next instance, and applies that to later
    // keys.
    name: "stage-writes-live-store",
    rule: "a node's store does not change until the transfer is complete",
    ...planted(withStage(WritesLiveStore), WITH_LOG),
    kinds: ["chain", "linearizability", "error"],
  },
  {
    // B loses its disk, and follows a node of an earlier cluster. It turns to the live one, and asks only for changes.
    name: "stage-of-other-cluster",
    rule: "a transfer builds on the node's store only if that is from the same cluster",
    ...planted({ Transfer: BuildsOnOtherCluster }, WITH_STRAYS),
    kinds: ["chain", "liveness"],
  },
  {
    // When C has the last page, the donor's history no longer reaches back to the first. C starts over, again and
    // again.
    name: "changes-only-at-the-end",
    rule: "every slice carries changes, so the history need not span a whole transfer",
    ...planted({ Donor: SendsChangesLast }, UNDER_LOAD),
    ruleRef: "A2",
    source: "https://github.com/hashicorp/consul/issues/9609",
    kinds: ["liveness"],
  },
  {
    // Each slice brings C two new keys after its cursor, and moves the cursor on by one.
    name: "page-smaller-than-changes",
    rule: "a page is as large as the changes of a slice, so the pages outrun new keys",
    ...planted({ Donor: SendsHalfPages }, UNDER_LOAD),
    ruleRef: "A2",
    kinds: ["liveness"],
  },
];
