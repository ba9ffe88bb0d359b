// Planted bugs in protocol upgrades.
import { Upgrade } from "../../node/replica/versions/upgrade.ts";
import { ChainState } from "../../node/apply/chain_state.ts";
import type { Entry } from "../../node/state/entry.ts";
import type { UpdateResult } from "../../node/state/sessions.ts";
import { type BugDefinition, nodeWithState, PLAIN, withBuggyParts, withChange } from "./bug.ts";

/** Believes that all members have the next version. */
class PrematureUpgrade extends Upgrade {
  override lacking(): readonly string[] {
    return [];
  }
}

class SortsEarlyState extends ChainState {
  override apply(entry: Entry, instanceNumber: number): UpdateResult[] {
    if (this.store?.contents.isSorted === false) this.store.sort();
    return super.apply(entry, instanceNumber);
  }
}

export const VERSION_BUGS: readonly BugDefinition[] = [
  {
    // A and B run the new release. A write at A raises the protocol version. C cannot parse that entry and stalls.
    name: "upgrade-leaves-behind",
    rule: "the protocol version rises only when every member is known to support it",
    ruleRef: "M11",
    ...withBuggyParts({ Upgrade: PrematureUpgrade }, { ...PLAIN, faults: ["versions"] }),
    kinds: ["chain"],
  },
  {
    // Clients write b, then a. A has the keys in another order than an older release, whose checksum hashes that order.
    name: "sorted-before-quota",
    rule: "the keys stay in the order of their creation until the chain has chosen a quota",
    ruleRef: "M11",
    ...withChange({ nodeClass: nodeWithState(SortsEarlyState) }),
    kinds: ["chain"],
  },
];
