// Planted bugs in protocol upgrades.
import { Upgrade } from "../../node/versions/upgrade.ts";
import { PlainNode } from "../../mod.ts";
import { type Bug, PLAIN, SOURCES, withChange } from "./bug.ts";
import { withParts } from "../with_parts.ts";

/** Believes that all members have the next version. */
class PrematureUpgrade extends Upgrade {
  override lacking(): readonly string[] {
    return [];
  }
}

const PrematureUpgradeNode = withParts(PlainNode, { Upgrade: PrematureUpgrade });

export const VERSION_BUGS: readonly Bug[] = [
  {
    // A and B run the new release. A write at A raises the protocol version. C cannot parse that entry and stalls.
    name: "upgrade-leaves-behind",
    rule: "the protocol version rises only when every member is known to support it",
    ruleRef: "M11",
    source: SOURCES.safety,
    ...withChange({ nodeClass: PrematureUpgradeNode }, { ...PLAIN, faults: ["versions"] }),
    kinds: ["chain"],
  },
];
