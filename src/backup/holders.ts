// Recognizes the keys of elections, locks and leases. Writing or deleting one would stop its holder, or let a second
// one start.
import type { CallOptions, PaxosClient } from "../client/client.ts";
import { parseRecord } from "../client/jobs/record.ts";
import { ELECTION_FLAGS, isElectionFlags, SEMAPHORE_FLAGS } from "../store/rows/row.ts";
import type { KeyValue } from "../store/steps.ts";
import type { Item } from "./item.ts";
import { orThrow, type StoredItem } from "./store_contents.ts";
import { EVEN_IF_CLOSED } from "../protocol/requests.ts";

/**
 * Whether the key belongs to an election, a semaphore, a lock that is held, or a job's run. A job's record
 * from an earlier release may have no flags.
 */
export function isHeld({ value, flags, lease, lockIndex }: StoredItem): boolean {
  if (isElectionFlags(flags) || flags === SEMAPHORE_FLAGS) return true;
  return (lease !== undefined && lockIndex !== undefined) || parseRecord(value) !== null;
}

/**
 * Whether the key only names an election's holder, which would delay the next election if restored. A job's record does
 * not count.
 */
export function namesHolder({ value, flags }: Item): boolean {
  return flags === ELECTION_FLAGS && parseRecord(value) === null;
}

type LeasedKey = Pick<KeyValue, "key" | "lease" | "createRevision" | "revision">;

/**
 * Returns whether the end of this version's lease releases the key instead of deleting it. Throws a `ReadError`.
 * Backups keep only such keys, and a row does not say which kind it is.
 */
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
  const { entry } = orThrow(await kv.get(key, { ...options, ...EVEN_IF_CLOSED, keysOnly: true }));
  if (entry === null || entry.createRevision !== createRevision) return false;
  const holder = entry.lease === undefined ? null : orThrow(await kv.leases({ ...options, lease: entry.lease }));
  return holder === null || holder.leases[0]?.behavior === "release";
}
