// A planted bug in the extension of an idle master's lease.
import { Lease, type LeaseState } from "../../strategies/lease/lease.ts";
import { type Bug, SOURCES } from "./bug.ts";
import { withLease } from "./leases.ts";

/** A follower confirms an extension, but keeps its old deadline. */
class NeverExtendedLease extends Lease {
  override restore(state: LeaseState): void {
    const { known, masterUntilMs } = this.save();
    super.restore(masterUntilMs === -Infinity ? { ...state, known } : state);
  }
}

export const EXTENSION_BUGS: readonly Bug[] = [{
  name: "extension-binds-nobody",
  rule: "a node that confirms an extension counts the lease anew from then",
  ruleRef: "L13",
  source: SOURCES.leases,
  ...withLease(NeverExtendedLease),
  kinds: ["mastership"],
}];
