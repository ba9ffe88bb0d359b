// Planted bugs: when the chain takes the next version of its rules.
import { Upgrade } from "../../node/versions/upgrade.ts";
import { PlainNode } from "../../mod.ts";
import { type Bug, changed, PLAIN, SOURCES } from "./bug.ts";

/** Believes that all members have the next version. */
class HastyUpgrade extends Upgrade {
  override lacking(): readonly string[] {
    return [];
  }
}

class HastyNode extends PlainNode {
  override readonly upgrade: Upgrade = new HastyUpgrade(this);
}

/** Bugs that leave nodes behind during an upgrade. */
export const VERSION_BUGS: readonly Bug[] = [
  {
    // A and B have the new program. A write at A changes the version, and C, which ignores that entry, never learns anything again.
    name: "upgrade-leaves-behind",
    rule: "the chain takes the next version of its rules only when every member is known to have it",
    ruleRef: "M11",
    source: SOURCES.safety,
    ...changed({ nodeClass: HastyNode }, { ...PLAIN, faults: ["versions"] }),
    kinds: ["chain"],
  },
];
