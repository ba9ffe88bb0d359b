// Recognizes the keys of elections and locks. Writing or deleting one would stop its holder, or let a second one start.
import { ELECTION_FLAGS, isElectionFlags } from "../store/rows/row.ts";
import { parseRecord } from "../client/jobs/record.ts";
import type { Item } from "./item.ts";
import type { StoredItem } from "./store_contents.ts";

/** Consul's clients set these on the key that lists a semaphore's holders, which has no session itself. */
const SEMAPHORE_FLAGS = String(0xe0f69a2baa414de0n);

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
