// Keeps a command's long result for retries. The session table is saved and sent whole, so a few of them would fill it. An ended lease
// has what they need: it is saved and sent in pieces, no list or backup shows it, it is outside the quota, and it expires.
import { maxLeaseBytesOf, RESULT_MARK } from "../limits.ts";
import type { Store } from "../store/store.ts";

/** What a session records in place of a long result. It is not JSON, so no command returns it. */
export const LONG_RESULT = "(long)";

const MAX_SHORT_UNITS = 256;
const KEPT_MS = 60_000;

/** The share of the room for leases beyond which results are refused, so that they cannot block locks. */
const MAX_SHARE = 0.75;

export function isLong(result: string | undefined): result is string {
  return result !== undefined && result.length > MAX_SHORT_UNITS;
}

/** Provisionally replaces the session's last long result. Returns whether there is room for it. */
export function keepResult(
  { leases }: Store,
  session: string,
  result: string,
  revision: number,
  quota?: number,
): boolean {
  const [id, before] = [RESULT_MARK + session, leases.bytes];
  leases.set(id, { id, createRevision: revision, revision, lockDelayMs: KEPT_MS, delayedKeys: [], result });
  return leases.bytes <= Math.max(before, MAX_SHARE * maxLeaseBytesOf(quota));
}

export function keptResult({ leases }: Store, session: string): string | undefined {
  return leases.get(RESULT_MARK + session)?.result;
}
