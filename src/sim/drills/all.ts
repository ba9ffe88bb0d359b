import type { ExtraFault } from "../faults/extra_faults.ts";
import type { Subject } from "../storms/subject.ts";
import type { Violation } from "../world/events.ts";
import { isCrowded } from "../world/small_limits.ts";
import { corruptOneReplica } from "./corruption.ts";
import { catchUpUnderLoad, fillDisks, reuseRenewalSession } from "./storage.ts";
import { type Drill, Interruption } from "./drill.ts";
import { fillWithLockDelays, pauseMajority, restartInTurn } from "./leases.ts";
import { abandonSkip, crashAfterAcknowledgment, operateDistantNode } from "./load.ts";
import { recoverOneNode } from "./recoveries.ts";
import { stallOneWrite, useSlowLinks } from "./slow_links.ts";
import { nextTimer, takeTurns } from "./turns.ts";

type Script = (drill: Drill) => void;

/** The drills in their order, each with the fault kind that enables it. The last one removes a member. */
const DRILLS: readonly (readonly [ExtraFault, Script])[] = [
  ["links", useSlowLinks],
  ["links", stallOneWrite],
  ["store", fillWithLockDelays],
  ["store", crashAfterAcknowledgment],
  ["store", pauseMajority],
  ["store", restartInTurn],
  ["disks", fillDisks],
  ["operator", abandonSkip],
  ["operator", recoverOneNode],
  ["operator", operateDistantNode],
];

/** Runs the drills that the subject's fault kinds enable, or that its state machine's timers call for. */
export function runDrills(drill: Drill, { faults = [], createMachine, steadyWrites }: Subject): void {
  const { world, driver } = drill;
  if (world.violation !== null) return;
  // Drills delay and observe datagrams, so none may bypass the scheduler.
  world.shortcuts = undefined;
  // A crowded session table has no space for the usual drills.
  const crowded = driver.hosts.some(({ node }) => isCrowded(node!.state));
  let scripts = crowded
    ? [reuseRenewalSession]
    : DRILLS.flatMap(([fault, script]) => faults.includes(fault) ? script : []);
  if (steadyWrites && !crowded) scripts.unshift(catchUpUnderLoad);
  if (faults.includes("corruption") && !crowded) {
    corruptOneReplica(drill);
    // Run no further drills, because the damage may have spread unnoticed.
    return;
  }
  if (createMachine !== undefined) scripts = crowded || nextTimer(drill) === undefined ? [] : [takeTurns];
  if (scripts.length === 0) return;
  try {
    for (const script of scripts) {
      drill.begin();
      script(drill);
    }
  } catch (error) {
    if (!(error instanceof Interruption)) throw error;
  }
  // Report a broken rule as a liveness violation, because a replay runs the drills again only for violations of that
  // kind.
  const violation = world.violation as Violation | null;
  if (violation?.rule !== undefined) world.violation = { ...violation, kind: "liveness" };
}
