// A planted bug that exhausts the hosts.
import { FollowingNode } from "../../mod.ts";
import { Room } from "../../node/room/room.ts";
import type { Entry } from "../../state/entry.ts";
import { withParts } from "../with_parts.ts";
import { type Bug, PLAIN, SOURCES, withChange } from "./bug.ts";

/** Proposes every update, whatever the members report. */
class UncheckedRoom extends Room {
  override screen(entry: Entry | null): Entry | null {
    return entry;
  }
}

export const ROOM_BUGS: readonly Bug[] = [
  {
    // All replicas grow alike, so equal disks are full at the same moment.
    name: "grows-until-disks-are-full",
    rule: "a node proposes growth only if a quorum has room for it",
    ruleRef: "A7",
    source: SOURCES.safety,
    ...withChange({ nodeClass: withParts(FollowingNode, { Room: UncheckedRoom }) }, { ...PLAIN, faults: ["disks"] }),
    kinds: ["liveness"],
  },
];
