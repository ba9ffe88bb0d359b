// Planted bugs in catching up by slices.
import { FollowingNode } from "../../mod.ts";
import type { Slice } from "../../node/messages.ts";
import type { PartClasses } from "../../node/parts.ts";
import type { Input } from "../../node/ports.ts";
import { Donor } from "../../node/transfer/donor.ts";
import { Stage } from "../../node/transfer/stage.ts";
import { Transfer } from "../../node/transfer/transfer.ts";
import type { Cursor } from "../../state/changes.ts";
import type { Contents } from "../../state/contents.ts";
import type { Subject } from "../subject.ts";
import { withParts } from "../with_parts.ts";
import { type Bug, SOURCES, withChange } from "./bug.ts";
import { WITH_LOG } from "./change_log.ts";

const REFILLING: Subject = { ...WITH_LOG, restless: true };

function planted(classes: PartClasses, control = REFILLING): Pick<Bug, "subject" | "control" | "source" | "ruleRef"> {
  const nodeClass = withParts(FollowingNode, classes);
  return { ruleRef: "S12", source: SOURCES.safety, ...withChange({ nodeClass }, control) };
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

/** Counts a head as the answer to its `join`, although it has installed nothing. */
class CountsHeadAsAnswerNode extends withParts(FollowingNode, {
  Transfer: class extends Transfer {
    override get knowsCluster(): boolean {
      return false;
    }
  },
}) {
  override step(input: Input): void {
    super.step(input);
    if (input.kind !== "message" || input.message.type !== "snapshot") return;
    this.voter.receiveAnswer(input.from, input.message);
    this.deliverToSelf();
  }
}

export const TRANSFER_BUGS: readonly Bug[] = [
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
    // C loses its disk. A and B answer its join with heads. C concludes that its seat is still open, and votes in instance 0.
    name: "head-counts-as-answer",
    rule: "a snapshot counts as an answer only once it is installed",
    ruleRef: "S12",
    source: SOURCES.safety,
    ...withChange({ nodeClass: CountsHeadAsAnswerNode }, REFILLING),
    kinds: ["promises"],
  },
];
