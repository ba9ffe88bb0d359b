import { encodeRun } from "../../lab/link.ts";
import { runOf } from "../../lab/model/recordings.ts";
import { asTyped } from "../shared/self.ts";
import type { SimJob } from "./job.ts";
import type { Finding } from "./finding.ts";

/** Returns the command that opens the counterexample in the lab; `null` if the lab cannot run these nodes. */
export async function labCommand(
  { seed, shrunk }: Finding,
  { bug, master, nodeFile, faults }: SimJob,
): Promise<string | null> {
  if (shrunk === null || nodeFile !== null || faults.includes("versions")) return null;
  const run = runOf(shrunk.schedule, { rule: bug, master, seed });
  return asTyped(`paxos lab --run ${await encodeRun(run, run.last.index)}`);
}
