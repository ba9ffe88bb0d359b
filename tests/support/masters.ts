// Clusters with a master, and what is looked at in them.
import { MasterNode } from "../../src/mod.ts";
import { assert } from "../assert.ts";
import { type ClusterOptions, VirtualCluster } from "./virtual_cluster.ts";

/** How long a lease lasts in most tests, in milliseconds. */
export const WINDOW_MS = 2000;

/** Lets time pass until a node is master; returns its name. */
export function elect(cluster: VirtualCluster, limitMs = 2 * WINDOW_MS): string {
  assert(cluster.runUntil(() => cluster.masters.length > 0, limitMs), `there is no master after ${limitMs} ms`);
  return cluster.masters[0]!;
}

/** A cluster in which all know the master. */
export function withMaster(
  options: ClusterOptions = {},
): { cluster: VirtualCluster; master: string; others: string[] } {
  const cluster = new VirtualCluster({ nodeClass: MasterNode, ...options });
  const master = elect(cluster);
  cluster.run(20);
  return { cluster, master, others: [...cluster.founders.keys()].filter((name) => name !== master) };
}

/** Lets time pass, and sees to it that no two nodes are master at one moment. */
export function runWatched(cluster: VirtualCluster, ms: number): void {
  const hasTwo = () => cluster.masters.length > 1;
  assert(!cluster.runUntil(hasTwo, ms), `${cluster.masters.join(" and ")} are master at ${cluster.nowMs} ms`);
}

/** Who was granted the lease, in order, as the chain says. */
export function grants(cluster: VirtualCluster): string[] {
  return [...cluster.chain.values()].flatMap(({ lease }) => lease?.node ?? []);
}
