// Some deadlines allow for a node's timers: a storm can leave it with a high estimate of the round trip, and a
// partition with few peers to ask. The simulator's own settings cap each allowance. Otherwise a bug that inflates the
// timeouts would excuse itself.
import { STORM_SETTINGS } from "../faults/fault_profile.ts";
import type { Host } from "../world/host.ts";
import type { World } from "../world/world.ts";

/**
 * The longest retransmission timeout that a storm can cause, because `RoundTrips` ignores samples that would exceed it.
 * Network delays are no bound: pauses, hung disks and clock drift also lengthen the samples.
 */
export const MAX_TIMEOUT_MS: number = STORM_SETTINGS.retransmitMaxMs;

/** The estimate of the round trip that leads to that timeout. */
export const MAX_ROUND_TRIP_MS: number = 0.8 * MAX_TIMEOUT_MS;

/**
 * How many retransmission timeouts a node needs to notice a lost quorum: three unanswered requests, plus their jitter.
 */
const RESENDS_TO_NOTICE = 4;

/** Returns how much longer than usual these running nodes may take to notice that they reach no quorum. */
export function quorumLossAllowanceMs(hosts: readonly Host[]): number {
  const { retransmitMinMs } = STORM_SETTINGS;
  const raisedMs = hosts.map(({ node }) => node!.resendMs).filter((ms) => isRaisedByStorm(ms, retransmitMinMs));
  return Math.round(RESENDS_TO_NOTICE * (Math.max(retransmitMinMs, ...raisedMs) - retransmitMinMs));
}

/** Whether a node's timeout or round-trip estimate is above `usualMs`, but no higher than a storm can explain. */
export function isRaisedByStorm(reportedMs: number, usualMs: number, maxMs: number = MAX_TIMEOUT_MS): boolean {
  return reportedMs > usualMs && reportedMs <= maxMs;
}

/** The jitter lengthens a sync interval by at most this factor. */
const MAX_SYNC_JITTER = 1.25;

/**
 * Returns the longest time between two sync requests of a node to one peer. `SyncSchedule` shuffles the peers for each
 * round, so that peer may be the first of one round and the last of the next.
 */
export function syncAllowanceMs(members: number): number {
  const peers = members - 1;
  return (2 * peers - 1) * MAX_SYNC_JITTER * STORM_SETTINGS.syncIntervalMs;
}

/** A heartbeat counts for this many sync intervals. */
const HEARTBEAT_INTERVALS = 8;

/** A node that waits for a seat in a replaced cluster turns to the new one once the old heartbeats expire. */
export function turnAllowanceMs({ options }: World): number {
  return options.clusters!.count > 1 ? HEARTBEAT_INTERVALS * STORM_SETTINGS.syncIntervalMs : 0;
}
