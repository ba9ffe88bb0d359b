// Tells whether a backup shows the past of a running cluster.
import type { PaxosClient } from "../../client/client.ts";
import { answersOf, askNodes } from "../../client/diagnosis/reports.ts";
import type { Origin } from "../../backup/item.ts";

const STATUS_MS = 1000;

/**
 * Returns whether the backup is of the cluster that has answered the client, or of one that a recovery has replaced
 * with it. The name counts only without an ID, because staging and production often share a default one.
 */
export async function isOwnBackup(origin: Origin, client: PaxosClient, clusterName: string): Promise<boolean> {
  const { cluster = clusterName, cluster_id: id } = origin;
  if (id === undefined) return cluster === clusterName;
  if (id === client.clusterId) return true;
  const answers = answersOf(await askNodes(client, { timeoutMs: STATUS_MS, reach: false }));
  return answers.some(({ predecessors = [] }) => predecessors.some(([replaced]) => replaced === id));
}
