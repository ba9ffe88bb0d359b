// Keeps a command's long result for retries. The session table is saved and sent whole, so a few long results would
// fill it. Each is stored as an ended lease instead, which has the right properties: it is saved and sent in pieces, no
// list or backup shows it, it is outside the quota, and it expires.
import { RESULT_MARK } from "./limits.ts";
import { leaseBytes } from "./sizes.ts";
import type { Store, StoredLease } from "./store.ts";

/** What a session records in place of a long result. It is not JSON, so no command returns it. */
export const LONG_RESULT = "(long)";

const MAX_SHORT_UNITS = 256;
const KEPT_MS = 60_000;

export function isLong(result: string | undefined): result is string {
  return result !== undefined && result.length > MAX_SHORT_UNITS;
}

function recordOf(session: string, result: string, revision: number): StoredLease {
  const id = RESULT_MARK + session;
  return { id, createRevision: revision, revision, lockDelayMs: KEPT_MS, delayedKeys: [], result };
}

/** Returns how many bytes keeping a result adds to the leases. It replaces the session's last long one. */
export function growthOfResult({ leases }: Store, session: string, result: string | undefined): number {
  if (!isLong(result)) return 0;
  const old = leases.get(RESULT_MARK + session);
  return leaseBytes(recordOf(session, result, 0)) - (old === undefined ? 0 : leaseBytes(old));
}

/** Keeps a long result provisionally. Returns how many bytes that adds. */
export function keepResult({ leases }: Store, session: string, result: string, revision: number): number {
  const before = leases.bytes;
  leases.set(RESULT_MARK + session, recordOf(session, result, revision));
  return leases.bytes - before;
}

export function keptResult({ leases }: Store, session: string): string | undefined {
  return leases.get(RESULT_MARK + session)?.result;
}
