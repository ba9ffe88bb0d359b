// Clusters whose nodes start empty.
import type { NodeOptions } from "../../../src/node/ports.ts";
import { assert, assertEquals } from "../../assert.ts";
import { type ClusterOptions, VirtualCluster } from "../../support/virtual_cluster.ts";

/** The setting of a server whose peers are on other hosts. */
export const ON_REQUEST: Partial<NodeOptions> = { waitForAll: false };

/** Returns a cluster in which no node runs yet. Its nodes check for a rollback, as servers do. */
export function newCluster(options: ClusterOptions = {}): VirtualCluster {
  return new VirtualCluster({ founded: false, recalls: true, ...options });
}

/** Starts the nodes, and gives them far more time than a bootstrap takes. */
export function start(cluster: VirtualCluster, names: string, options: Partial<NodeOptions> = {}): void {
  for (const name of names) cluster.start(name, options);
  cluster.run(20_000);
}

/** Sends a `create` request, and returns `created` or the reason for its refusal. */
export function create(
  cluster: VirtualCluster,
  name: string,
  memory = cluster.node(name).membership.voter.storageId,
): string {
  const answers = cluster.request(name, { operation: "create", requestId: `create ${cluster.trace.length}`, memory });
  assert(cluster.runUntil(() => answers.length > 0, 1000));
  return answers[0]!.result === "refused" ? answers[0]!.reason : "created";
}

/** Returns the outcome of a write at the master, or else at the named node. */
export function write(cluster: VirtualCluster, name: string, value: string): string {
  const answers = cluster.propose(cluster.masters[0] ?? name, value);
  assert(cluster.runUntil(() => answers.length > 0, 10_000), `${name} gives no answer`);
  return answers[0]!.result === "proposed" ? answers[0]!.outcome : answers[0]!.result;
}

export function choose(cluster: VirtualCluster, name: string, value: string): void {
  assertEquals(write(cluster, name, value), "chosen");
}

/** Returns the names of the running nodes that have a vote, such as `AB`. */
export function voters({ nodes }: VirtualCluster): string {
  return nodes.filter(({ membership: { voter } }) => voter.hasVote).map(({ name }) => name).sort().join("");
}

/** Returns the distinct cluster IDs of the running nodes. */
export function clusterIds({ nodes }: VirtualCluster): string[] {
  return [...new Set(nodes.flatMap(({ state }) => state.clusterId ?? []))];
}

/** Returns the node's diagnostic with this code; an empty text if it has none. */
export function trouble(cluster: VirtualCluster, name: string, code: string): string {
  return cluster.node(name).membership.voter.troubles.find((one) => one.code === code)?.text ?? "";
}
