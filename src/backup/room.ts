// Says whether a cluster has room for a restore, by the rules with which its nodes would refuse the writes.
import { formatBytes } from "../common/byte_sizes.ts";
import type { StoreUsage } from "../protocol/requests.ts";
import { MAX_KEYS, MAX_QUOTA_BYTES } from "../store/limits.ts";
import { REFUSALS } from "../store/refusals.ts";
import { OVERHEAD_BYTES } from "../store/rows/changes.ts";
import { quotaFor } from "./item.ts";
import { ReadError, refuseUnlessForced } from "./store_contents.ts";

const REMOVE_KEYS = "remove keys from the file or the cluster";

/** What a store gains. Either number may be negative. */
type Growth = Readonly<{ bytes: number; keys: number }>;

/** Returns whether the store and the hosts have room for the growth. */
export function hasRoom(before: StoreUsage, growth: Growth): boolean {
  return (limitProblem(before, growth) ?? hostProblem(before, growth)) === null;
}

/** Throws a `ReadError` if there is no room. Only the hosts' limits can be overridden, because they are estimates. */
export function checkRoom(before: StoreUsage, growth: Growth, onForced?: (problem: string) => void): void {
  const reason = limitProblem(before, growth);
  if (reason !== null) throw new ReadError({ outcome: "refused", cause: "refused", reason });
  const problem = hostProblem(before, growth);
  const advice = `Give the nodes more, ${REMOVE_KEYS}, or add --force to try anyway`;
  if (problem !== null) refuseUnlessForced(problem, advice, onForced);
}

/** Returns which limit of the store the growth would exceed, if any. */
function limitProblem(before: StoreUsage, growth: Growth): string | null {
  const keys = before.keys + growth.keys;
  if (growth.keys > 0 && keys > MAX_KEYS) return `${REFUSALS.tooManyKeys(keys, MAX_KEYS).text}: ${REMOVE_KEYS}`;
  const bytes = before.bytes + growth.bytes;
  if (growth.bytes <= 0 || bytes <= before.maxBytes) return null;
  const raise = `raise it with paxos quota ${quotaFor(bytes, before.maxBytes) / 1e6}MB`;
  const advice = bytes > MAX_QUOTA_BYTES ? REMOVE_KEYS : `${REMOVE_KEYS}, or ${raise}`;
  return `the store would hold ${bytes} bytes, and ${before.maxBytes} is the limit: ${advice}`;
}

/** Returns why no quorum of the hosts has space for the growth, if so. */
function hostProblem({ room }: StoreUsage, growth: Growth): string | null {
  const weight = growth.bytes + OVERHEAD_BYTES * growth.keys;
  if (room === undefined || weight <= room.weight) return null;
  const resource = room.resource === "disk" ? "disk space" : room.resource;
  return `the store would grow by about ${formatBytes(weight)}, and node ${room.name} has ${resource} for only ` +
    `${formatBytes(room.weight)} more`;
}
