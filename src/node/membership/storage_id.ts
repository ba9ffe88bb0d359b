import type { Env } from "../ports.ts";

/** Returns a random ID. */
export function randomId(env: Pick<Env, "random">): string {
  return Math.floor(env.random() * 2 ** 52).toString(36);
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
  /** The configured address of this node. */
  readonly address: string;
}
