import { Random } from "../../machine/define/random.ts";
import type { Cluster } from "../world/cluster.ts";
import { drawLogging, SERVER_LOGGING } from "../world/logging.ts";
import { sendsBatches } from "./batch_workload.ts";
import { hasActions, hasBulkWork } from "./machine_view.ts";
import type { Subject } from "./subject.ts";

/**
 * Fraction of storms whose hosts keep change logs without the fault `log`. A custom class of hosts may expect whole
 * states.
 */
const LOG_RATE = 0.4;

/** Decides whether the nodes of a storm keep a log, and with which sizes. */
export function drawStormLogging(seed: number, subject: Subject, nodes: readonly string[]): Cluster["logging"] {
  const random = new Random(seed, 96);
  const logs = subject.createMachine !== undefined ||
    subject.faults?.some((fault) => fault === "log" || fault === "disks") ||
    (!subject.bare && !subject.hostClass && random.chance(LOG_RATE));
  const hasUsualSizes = subject.faults?.includes("links") && !subject.createMachine && random.chance(0.8);
  if (logs) return drawLogging(random, nodes, hasBulkWork(subject), hasActions(subject) || sendsBatches(subject));
  return hasUsualSizes ? SERVER_LOGGING : undefined;
}
