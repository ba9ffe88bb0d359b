// Chooses the next instance number, so that a rebuilt cluster repeats no fencing token, ETag or revision.
import type { Entry } from "../store/entry.ts";

/** The furthest skip. It leaves as many instances again before revisions stop being safe integers. */
export const MAX_SKIP_TO: number = 2 ** 41;

/** How many instances a recovery skips if its copy is already ahead of the clock. */
const FALLBACK_GAP: number = 10_000_000;

/** When the clock is at instance 0: the start of 2026, in Unix milliseconds. */
const EPOCH_MS = 1_767_225_600_000;
/** When the clock slows down: the start of 2034. */
const SLOW_FROM_MS = 2_019_686_400_000;
/**
 * The clock counts this many instances per millisecond until 2034, and then one, so that it stays below `MAX_SKIP_TO`
 * until 2063.
 */
const FAST_RATE = 5;

/**
 * Returns the wall clock as an instance number. No cluster overtakes it, as long as each starts at or below it and
 * chooses instances more slowly than it counts.
 */
export function clockInstance(wallMs: number): number {
  const elapsedMs = Math.floor(wallMs) - EPOCH_MS;
  return elapsedMs + (FAST_RATE - 1) * Math.min(elapsedMs, SLOW_FROM_MS - EPOCH_MS);
}

/**
 * Returns where a cluster that is rebuilt from a copy at `instanceNumber` continues. The copy says nothing about other
 * clusters that were rebuilt from it or from a later one, so only the clock is above them all. Adding a margin would
 * put this cluster ahead of the clock, where the next recovery could not know of it.
 */
export function instanceAfterRecovery(instanceNumber: number, wallMs: number): number {
  const now = clockInstance(wallMs);
  // The values of a backup are written in the instance before the first one.
  return now - 1 > instanceNumber ? now : instanceNumber + FALLBACK_GAP;
}

/**
 * Returns whether the cluster may have been rebuilt between these instances, so that a value can be older than one seen
 * at the first. Two recoveries can be as close as a second of the clock.
 */
export function maySpanRecovery(earlier: number, current: number): boolean {
  return current - earlier >= FAST_RATE * 1000;
}

/** Returns the instance that follows the one that chose this entry. Those in between never exist. */
export function instanceAfter({ skipTo = 0 }: Entry, instanceNumber: number): number {
  return Math.max(instanceNumber + 1, skipTo);
}
