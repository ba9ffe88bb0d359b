// Backups omit a key that its lease will delete, and keep one that it will only release. Rows do not say which.
import type { KeyValue } from "../store/steps.ts";
import type { CallOptions, PaxosClient } from "../client/client.ts";
import { orThrow } from "./store_contents.ts";

type LeasedKey = Pick<KeyValue, "key" | "lease" | "createRevision" | "revision">;

/** Returns whether the end of this version's lease releases the key instead of deleting it. Throws a `ReadError`. */
export async function outlivesLease(client: PaxosClient, version: LeasedKey): Promise<boolean> {
  const [lease] = orThrow(await client.kv.leases({ lease: version.lease! })).leases;
  // A later lease may have the same ID.
  if (lease !== undefined && lease.createRevision <= version.revision) return lease.behavior === "release";
  return await hasOutlivedLease(client, version.key, version.createRevision, {});
}

/** The behaviour of a lease that has ended is unknown, so this checks whether its key still exists, and will last. */
export async function hasOutlivedLease(
  { kv }: PaxosClient,
  key: string,
  createRevision: number | undefined,
  options: CallOptions,
): Promise<boolean> {
  const { entry } = orThrow(await kv.get(key, { ...options, keysOnly: true }));
  if (entry === null || entry.createRevision !== createRevision) return false;
  const holder = entry.lease === undefined ? null : orThrow(await kv.leases({ ...options, lease: entry.lease }));
  return holder === null || holder.leases[0]?.behavior === "release";
}
