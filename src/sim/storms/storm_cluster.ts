// Draws the hosts of a storm, and the state in which they begin.
import { Random } from "../../machine/define/random.ts";
import { CREATIONS } from "../faults/bootstrap.ts";
import { drawConfigurations } from "../faults/extra_faults.ts";
import { drawClocks } from "../faults/fault_profile.ts";
import { drawClocksAtBound } from "../faults/targeted_faults.ts";
import type { Cluster } from "../world/cluster.ts";
import { drawLogging, SERVER_LOGGING } from "../world/logging.ts";
import { sendsBatches } from "./batch_workload.ts";
import { hasActions, hasBulkWork } from "./machine_view.ts";
import type { Subject } from "./subject.ts";

/**
 * Fraction of storms whose hosts keep journals without the fault `log`. A custom class of hosts may expect whole
 * states.
 */
const LOG_RATE = 0.4;

/** Decides whether the nodes of a storm keep a log, and with which sizes. */
function drawStormLogging(seed: number, subject: Subject, nodes: readonly string[]): Cluster["logging"] {
  const random = new Random(seed, 96);
  const logs = subject.createMachine !== undefined ||
    subject.faults?.some((fault) => fault === "log" || fault === "disks") ||
    (!subject.bare && !subject.hostClass && random.chance(LOG_RATE));
  const hasUsualSizes = subject.faults?.includes("links") && !subject.createMachine && random.chance(0.8);
  if (logs) return drawLogging(random, nodes, hasBulkWork(subject), hasActions(subject) || sendsBatches(subject));
  return hasUsualSizes ? SERVER_LOGGING : undefined;
}

const BOOTSTRAPPED_RATE = 0.7;

/** Fraction of storms with the fault `store` whose session table is soon full. */
const CROWDED_RATE = 0.2;

/** The first `initialCount` nodes are the initial members, and the others join. */
export function drawCluster(
  random: Random,
  seed: number,
  subject: Subject,
  nodes: readonly string[],
  initialCount: number,
): Cluster {
  const clocks = (subject.aimed ? drawClocksAtBound : drawClocks)(random, nodes.length);
  const files = !subject.earlierBuilds && subject.faults?.includes("files") &&
    drawConfigurations(seed, nodes.slice(0, initialCount));
  const isBootstrapped = subject.founded ?? (subject.aimed || random.chance(BOOTSTRAPPED_RATE));
  // Small session tables make evictions frequent.
  const maxSessions = random.pick(subject.bare ? [2, 4, null] : [2, 4, null, null, null, null]);
  const crowded = subject.faults?.includes("store") &&
    (subject.crowded ?? (!subject.bare && new Random(seed, 95).chance(CROWDED_RATE)));
  const logging = drawStormLogging(seed, subject, nodes);
  const founded = subject.earlierBuilds !== undefined || (isBootstrapped && !files);
  const creation = (!founded || losesAnyDisk(subject)) &&
    (subject.creation ?? new Random(seed, 123).pick(CREATIONS));
  return {
    ...(logging && { logging }),
    ...(!subject.bare && new Random(seed, 121).chance(0.5) && { keepsLeader: true }),
    founded,
    ...(creation && { creation }),
    ...(crowded ? { crowded } : maxSessions !== null && { maxSessions }),
    recalls: !subject.bare || (subject.faults ?? []).some((fault) => fault === "copies" || fault === "hosts"),
    hosts: nodes.map((name, index) => ({
      name,
      clock: clocks[index]!,
      seed: seed * 8 + index,
      joins: index >= initialCount,
      ...(files && files[index] && { file: files[index] }),
    })),
  };
}

/** A new cluster would start with the data of whichever build its nodes have, so deploys keep their disks. */
export function losesAnyDisk({ faults, earlierBuilds }: Subject): boolean {
  return faults?.includes("losses") === true && earlierBuilds === undefined;
}
