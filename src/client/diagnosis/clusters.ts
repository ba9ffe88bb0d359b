// Detects that the nodes of one configuration belong to several clusters, and infers how that came about.
import { isLaterCluster } from "../../node/protocol/diagnostic.ts";
import { maySpanRecovery } from "../../node/protocol/instance_numbers.ts";
import { type Answer, answersOf, type NodeReport } from "./reports.ts";

/** The responding nodes of one cluster, the one that is furthest ahead first. */
type Cluster = readonly [Answer & { readonly clusterId?: string }, ...Answer[]];

export interface Split {
  /** One line for each cluster. */
  readonly lines: readonly string[];
  readonly text: string;
  readonly next: string;
}

/** The advice when nothing shows which cluster is the right one. Neither size nor instance number does. */
export const COMPARE_CLUSTERS: string =
  "find out which cluster has your data, with `paxos get NODE --local --key KEY` for a node of each; " +
  "stop the nodes of the other, rename their state files instead of deleting them, and start them with --join";

/** Returns `null` unless the responding nodes belong to more than one cluster. */
export function splitOf(reports: readonly NodeReport[]): Split | null {
  const clusters = clustersOf(answersOf(reports));
  if (clusters.length < 2) return null;
  const lines = clusters.map((cluster) => {
    const [{ clusterId, nodeInstanceNumber, members }] = cluster;
    return `cluster ${clusterId ?? "without an ID"}: ${namesOf(cluster)} at instance ${nodeInstanceNumber}; ` +
      `its members are ${members.map(({ name }) => name).join(", ")}`;
  });
  const [one, other] = clusters as [Cluster, Cluster];
  const cause = clusters.length === 2 ? causeOf(one, other) ?? causeOf(other, one) : null;
  const text = `the nodes form ${clusters.length} separate clusters, and clients may reach any of them`;
  const loss = answersOf(reports).flatMap(({ troubles }) => troubles).find(({ code }) => code === "newer_copy");
  return {
    lines,
    text: `${text}${cause ? `: ${cause.text}` : ""}${loss ? `; ${loss.text}` : ""}`,
    next: cause?.next ?? COMPARE_CLUSTERS,
  };
}

/** Explains why `stray` exists beside `kept`, if their member lists or reports show it. */
function causeOf(kept: Cluster, stray: Cluster): Omit<Split, "lines"> | null {
  const good = namesOf(kept);
  const bad = namesOf(stray);
  const seat = ([{ members }]: Cluster, { name }: Answer) => members.find((member) => member.name === name);
  const keepFiles = "rename their present state files, which hold the only copy of what was written to that cluster";
  if (stray.every((node) => seat(kept, node)?.memory) && kept.every((node) => seat(stray, node)?.memory === null)) {
    const [{ name }] = kept;
    return {
      text: `${bad} started empty and bootstrapped a new cluster, while ${good} kept the earlier data`,
      next: `leave ${good} running; stop ${bad}, ${keepFiles}, and start them with their original volumes. ` +
        `If those are lost, run \`paxos recover ${name}\` on the host of ${name}, with all nodes stopped. ` +
        "Keep the new cluster only if you meant to discard the earlier data",
    };
  }
  // Recovery admits its first member far above every instance of the old cluster.
  const firstAdmission = ([{ members }]: Cluster) => Math.min(...members.map(({ since }) => since));
  if (maySpanRecovery(stray[0].nodeInstanceNumber, firstAdmission(kept)) && stray.every((node) => !seat(kept, node))) {
    // If both clusters were recovered and neither lists the other's nodes, neither succeeds the other.
    if (maySpanRecovery(0, firstAdmission(stray)) && kept.every((node) => !seat(stray, node))) {
      return { text: `the clusters of ${bad} and of ${good} were recovered separately`, next: COMPARE_CLUSTERS };
    }
    return {
      text: `the cluster of ${good} was recovered, and ${bad} did not join it`,
      next: `leave ${good} running; stop ${bad}, ${keepFiles}, and start them with --join`,
    };
  }
  const later = stray.flatMap(({ troubles }) => troubles).find(isLaterCluster);
  const text = `the cluster of ${bad} seems to have been bootstrapped after that of ${good}, so it is not ready`;
  return later?.next === undefined ? null : { text, next: later.next };
}

/** Groups the answers by cluster. Nodes that know of no admitted member belong to none yet, and are left out. */
function clustersOf(answers: readonly Cluster[0][]): Cluster[] {
  const clusters: [Cluster[0], ...Cluster[0][]][] = [];
  for (const answer of answers.toSorted((a, b) => b.nodeInstanceNumber - a.nodeInstanceNumber)) {
    if (answer.members.every(({ memory }) => memory === null)) continue;
    const cluster = clusters.find((nodes) => nodes.some((node) => areTogether(node, answer)));
    if (cluster === undefined) clusters.push([answer]);
    else cluster.push(answer);
  }
  return clusters;
}

/**
 * Returns whether two nodes are in the same cluster. If one has no cluster ID yet, a storage ID that both member
 * lists have shows that.
 */
function areTogether(a: Cluster[0], b: Cluster[0]): boolean {
  if (a.clusterId !== undefined && b.clusterId !== undefined) return a.clusterId === b.clusterId;
  return a.members.some(({ memory }) => memory !== null && b.members.some((member) => member.memory === memory));
}

function namesOf(cluster: Cluster): string {
  return cluster.map(({ name }) => name).sort().join(" and ");
}
