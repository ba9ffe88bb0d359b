// Detects that the nodes of one configuration belong to several clusters, or that their replicas differ.
import { descriptionOf, isDivergence } from "../../protocol/diagnostic.ts";
import { maySpanRecovery } from "../../protocol/instance_numbers.ts";
import { type Answer, answersOf, diagnosticsOf, type NodeReport } from "./reports.ts";

/** The responding nodes of one cluster, the one that is furthest ahead first. */
type Cluster = readonly [Answer & { readonly clusterId?: string }, ...Answer[]];

interface Split {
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
    return `cluster ${clusterId}: ${namesOf(cluster)} at instance ${nodeInstanceNumber}; ` +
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
  return null;
}

/** Groups the answers by cluster. Empty nodes belong to none yet, and are left out. */
function clustersOf(answers: readonly Cluster[0][]): Cluster[] {
  const clusters: [Cluster[0], ...Cluster[0][]][] = [];
  for (const answer of answers.toSorted((a, b) => b.nodeInstanceNumber - a.nodeInstanceNumber)) {
    if (answer.clusterId === undefined) continue;
    const cluster = clusters.find(([{ clusterId }]) => clusterId === answer.clusterId);
    if (cluster === undefined) clusters.push([answer]);
    else cluster.push(answer);
  }
  return clusters;
}

function namesOf(cluster: Cluster): string {
  return cluster.map(({ name }) => name).sort().join(" and ");
}

type Divergence = Readonly<{ kind: "diverged"; node: null; text: string; next: string }>;

/** Returns the findings, with one for a divergence in place of each node's view of it. */
export function withDivergence<F extends Record<"kind" | "text" | "next", string>>(
  reports: readonly NodeReport[],
  findings: F[],
): (F | Divergence)[] {
  const differences = diagnosticsOf(reports).filter(({ code }) =>
    code === "diverged" || code === "majority_unknown" || code === "outvoted"
  );
  const cause = differences.find(isDivergence) ?? differences.find(({ code }) => code === "majority_unknown");
  if (cause === undefined) return findings;
  const { next = "" } = cause;
  // Replace the advice to report a bug, because replicas can differ although they agree on every entry.
  const advised = findings.map((finding) => finding.kind === "agreement_broken" ? { ...finding, next } : finding);
  if (!isDivergence(cause)) return advised;
  // One recovery repairs all differences, and advice that counts on a majority would contradict it.
  const others = advised.filter((finding) => !differences.some((difference) => difference.text === finding.text));
  return [{ kind: "diverged", node: null, text: descriptionOf(cause), next }, ...others];
}
