import type { ExtraFault } from "../faults/extra_faults.ts";
import type { Drill } from "./drill.ts";
import { fillWithLockDelays, pauseMajority, restartInTurn } from "./leases.ts";
import { abandonSkip, crashAfterAcknowledgment, operateDistantNode } from "./load.ts";
import { reuseRenewalSession } from "./sessions.ts";

type Script = (drill: Drill) => void;

/** The drills in their order, each with the fault kind that enables it. The last one removes a member. */
const DRILLS: readonly (readonly [ExtraFault, Script])[] = [
  ["store", fillWithLockDelays],
  ["store", crashAfterAcknowledgment],
  ["store", pauseMajority],
  ["store", restartInTurn],
  ["operator", abandonSkip],
  ["operator", operateDistantNode],
];

/** Returns the drills of a storm. A crowded session table has no room for the usual ones. */
export function drillsFor(faults: readonly ExtraFault[], isCrowded: boolean): Script[] {
  return isCrowded ? [reuseRenewalSession] : DRILLS.flatMap(([fault, script]) => faults.includes(fault) ? script : []);
}
