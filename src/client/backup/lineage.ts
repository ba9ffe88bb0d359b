// Tells whether a backup shows the past of a running cluster.
import { FALLBACK_GAP } from "../../node/protocol/instance_numbers.ts";
import type { StatusResult } from "../../node/protocol/requests.ts";
import type { Origin } from "./item.ts";

type Identity = Pick<StatusResult, "nodeInstanceNumber" | "predecessors"> & { readonly clusterId?: string };

/** Returns whether the backup is of the cluster with this name and status, or of one from which it was rebuilt. */
export function isOwnBackup(origin: Origin, name: string, status: Identity): boolean {
  const { cluster = name, cluster_id: id, instance = 0 } = origin;
  if (id === undefined) return cluster === name;
  if (id === status.clusterId) return true;
  if (status.predecessors !== undefined) return status.predecessors.some(([replaced]) => replaced === id);
  // A restore into a new cluster leaves no record, except that the instance number jumps.
  return cluster === name && status.nodeInstanceNumber - instance >= FALLBACK_GAP;
}
