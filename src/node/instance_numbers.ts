// Chooses the next instance number, so that a rebuilt cluster repeats no fencing token, ETag or revision.
import type { Entry } from "../state/entry.ts";

/** The furthest skip. It leaves as many instances again before revisions stop being safe integers. */
export const MAX_SKIP_TO: number = 2 ** 41;

/** The minimum distance between a rebuilt cluster and the last known instance of the old one. */
const MIN_GAP = 10_000_000;
/** The start of 2026, in Unix milliseconds. */
const EPOCH_MS = 1_767_225_600_000;

/**
 * Returns where a cluster that is rebuilt from a copy at `instanceNumber` continues. The old one went on for an unknown time, and one copy
 * may be used twice. So the clock sets a floor, which no cluster reaches that averages less than one instance per millisecond.
 */
export function instanceAfterRecovery(instanceNumber: number, wallMs: number): number {
  return Math.max(instanceNumber + MIN_GAP, Math.floor(wallMs) - EPOCH_MS);
}

/**
 * Returns whether the cluster may have been rebuilt between these instances, so that a value can be older than one seen at the first. The
 * old cluster may have run on after the copy was taken, which shortens the distance.
 */
export function maySpanRecovery(earlier: number, current: number): boolean {
  return current - earlier > MIN_GAP / 2;
}

/** Returns the instance that follows the one that chose this entry. Those in between never exist. */
export function instanceAfter({ skipTo = 0 }: Entry, instanceNumber: number): number {
  return Math.max(instanceNumber + 1, skipTo);
}
