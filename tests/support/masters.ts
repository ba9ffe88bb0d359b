// Setup and assertions for virtual clusters with a master.
import { MasterNode } from "../../src/mod.ts";
import { assert } from "../assert.ts";
import { type ClusterOptions, VirtualCluster } from "./virtual_cluster.ts";

/** The default lease duration. */
export const WINDOW_MS = 2000;

/** Advances time until a node is master, and returns its name. */
export function elect(cluster: VirtualCluster, limitMs = 2 * WINDOW_MS): string {
  assert(cluster.runUntil(() => cluster.masters.length > 0, limitMs), `there is no master after ${limitMs} ms`);
  return cluster.masters[0]!;
}

/** Returns a cluster in which every node knows the master. */
export function withMaster(
  options: ClusterOptions = {},
): { cluster: VirtualCluster; master: string; others: string[] } {
  const cluster = new VirtualCluster({ nodeClass: MasterNode, ...options });
  const master = elect(cluster);
  cluster.run(20);
  return { cluster, master, others: [...cluster.founders.keys()].filter((name) => name !== master) };
}

/** Advances time, asserting after each event that at most one node is master. */
export function runWatched(cluster: VirtualCluster, ms: number): void {
  const hasTwo = () => cluster.masters.length > 1;
  assert(!cluster.runUntil(hasTwo, ms), `${cluster.masters.join(" and ")} are master at ${cluster.nowMs} ms`);
}

/** Returns the holders of all leases in the chain, in order. */
export function grants(cluster: VirtualCluster): string[] {
  return [...cluster.chain.values()].flatMap(({ lease }) => lease?.node ?? []);
}
