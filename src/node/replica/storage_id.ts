import type { Env } from "./ports.ts";

/** Returns a random storage ID, cluster ID or session ID. */
export function randomId(env: Pick<Env, "random">): string {
  return Math.floor(env.random() * 2 ** 52).toString(36);
}

/**
 * Returns the ID for a cluster that is bootstrapped now. If the node knows the time, the ID ends with `_` and that time
 * in base 36. Peers parse this suffix, so its format is fixed.
 */
export function timedClusterId(env: Pick<Env, "random" | "wallNow">): string {
  const wallMs = env.wallNow?.() ?? 0;
  return randomId(env) + (wallMs > 0 ? `_${Math.floor(wallMs).toString(36)}` : "");
}

/** Compares the times in two cluster IDs. One without a time, as that of a recovery, comes first. */
export function isEarlierCluster(id: string | undefined, other: string | undefined): boolean {
  const timeOf = (id: string): number => parseInt(id.split("_")[1] ?? "0", 36);
  return id !== undefined && other !== undefined && timeOf(id) < timeOf(other);
}

/**
 * Identifies this node's state file. All parts share one object, which only `Voter` changes.
 *
 * @internal
 */
export interface StorageIdentity {
  /** The storage ID. Files and messages call it `memory`. */
  storageId: string;
  /**
   * Whether this storage ID was ever a member. If so it never requests a seat again, which could evict its replacement.
   */
  wasMember: boolean;
  /** Whether this node abandoned the bootstrap of another cluster, where an earlier storage ID may hold a seat. */
  hasLeftFounding: boolean;
  /** The configured address of this node. */
  readonly address: string;
}
