// Estimates the memory and disk space that a store needs, and compares that with what its host has.
import type { CapacityReport, StoreUsage, TransferReport } from "../../protocol/requests.ts";
import { describeLowResources, type LowResource } from "../replication/space_guard.ts";
import { formatBytes } from "../../common/byte_sizes.ts";
import { MAX_KEYS } from "../../store/limits.ts";
import { WORKING_BYTES, WORKING_SHARE } from "./headroom.ts";

/** What a store costs. The section "Size a node" in deploy.md repeats these factors. */
const COST = {
  /** Memory of a node with an empty store. */
  baseBytes: 150_000_000,
  /** These include garbage. The resident size also keeps what long runs of overwrites leave unused in the heap. */
  perByte: { heap: 1.8, memory: 2.8 },
  memoryPerKey: 300,
  perIndexByte: 1.8,
  /**
   * The least memory for a full store. Handling requests takes memory too, and the factors above allow for it only in a
   * large store.
   */
  leastMemory: { bytes: 200_000_000, perByte: 2.5 },
  diskPerByte: 3.5,
  /** A transfer writes a new store before it deletes the old one. */
  diskCopies: 2,
  /** The journals and the history, whatever the quota. */
  baseDiskBytes: WORKING_BYTES + 50_000_000,
} as const;

/** With fewer keys, their average size says little about a full store, and `USUAL_KEY_BYTES` is assumed. */
const SAMPLE_KEYS = 1000;
const USUAL_KEY_BYTES = 310;

/** The fraction of the memory for data from which failure is near. */
const WARN_FROM = 0.8;
/** A store that takes less than this fraction of the memory is not the cause of a shortage. */
const MINOR_SHARE = 0.15;
const FIND_USER = "find what uses the memory, such as connections or your own code: the store takes little of it";
const FREE_MEMORY = "free what uses it: keys, connections or your own code";

/** The fraction of the memory that HTTP connections may take on any host. */
const MIN_CONNECTION_SHARE = 0.05;

/**
 * The status reports a shortage once a value of this size may no longer fit. Such a value takes up to twice its size in
 * the heap.
 */
export const LARGE_WRITE_BYTES = 1_000_000;

/**
 * The advice covers all runtimes, because it may be about another node, whose status does not say how it was installed.
 */
const OTHER_RUNTIMES = "(on Node.js, the variable is NODE_OPTIONS; the executable's limit is fixed)";

/** What the host offers; `null` if it does not say. */
export interface HostLimits {
  readonly heapBytes: number | null;
  /** The memory of the host or of the process's control group, whichever is less. */
  readonly memoryBytes: number | null;
  /** The free space plus that of the node's files. */
  readonly diskBytes: number | null;
  readonly freeDiskBytes?: number | null;
  /** How much weight the store may still gain, as measured for each resource. */
  readonly spare?: Readonly<Record<string, number>>;
}

/** Returns a report for each known limit of the host. */
export function capacityOf(
  usage: StoreUsage,
  transfer: TransferReport | undefined,
  host: HostLimits,
): CapacityReport[] {
  const { maxBytes: quota } = usage;
  const bytes = Math.max(usage.bytes, transfer?.totalBytes ?? 0);
  const keys = Math.max(usage.keys, transfer?.totalKeys ?? 0);
  const keyBytes = keys < SAMPLE_KEYS ? USUAL_KEY_BYTES : bytes / keys;
  const growth = Math.max(quota - bytes, 0);
  const { indexBytes = 0 } = usage;
  const fullKeys = Math.min(keys + growth / keyBytes, MAX_KEYS);
  const now = { bytes: bytes + usage.leaseBytes, keys: keys + usage.leases, indexBytes };
  const full = {
    bytes: now.bytes + growth,
    keys: fullKeys + usage.leases,
    indexBytes: indexBytes * Math.max(fullKeys / Math.max(keys, SAMPLE_KEYS), 1),
  };

  const memory = (resource: "heap" | "memory", limit: number | null): CapacityReport[] => {
    if (limit === null) return [];
    const dataOf = (size: typeof now) => dataBytesIn(resource, size);
    // If the limit is near or below `baseBytes`, the node evidently needs less than that, so assume that half is
    // available.
    const available = Math.max(limit - COST.baseBytes, limit / 2);
    const atQuota = COST.baseBytes + dataOf(full);
    // A host below `leastMemory` may never see that load, so only a measurement turns its notice into a warning.
    const isNear = dataOf(now) >= WARN_FROM * available && atQuota > limit;
    const least = resource === "memory" ? COST.leastMemory.bytes + COST.leastMemory.perByte * full.bytes : 0;
    return [report(resource, limit, COST.baseBytes + dataOf(now), Math.max(atQuota, least), isNear)];
  };
  const disk = (limit: number | null): CapacityReport[] => {
    if (limit === null) return [];
    const dataOf = ({ bytes }: typeof now) => COST.diskCopies * COST.diskPerByte * bytes;
    const base = COST.baseDiskBytes;
    // On a small disk, a node makes do with less.
    const needed = Math.min(base, WORKING_SHARE * limit) + dataOf(now);
    const estimate = report("disk", limit, needed, base + dataOf(full), dataOf(now) > limit);
    return [{ ...estimate, ...(typeof host.freeDiskBytes === "number" && { freeBytes: host.freeDiskBytes }) }];
  };
  // A measurement overrules the estimate, which knows nothing of the content.
  const measured = (estimate: CapacityReport): CapacityReport => {
    const { resource, limitBytes, neededBytes, neededAtQuotaBytes } = estimate;
    const spare = Math.max(host.spare?.[resource] ?? Infinity, 0);
    if (spare >= growth || spare > (1 - WARN_FROM) / 2 * now.bytes) return estimate;
    const perByte = limitBytes / Math.max(now.bytes + spare, limitBytes / 8);
    const atQuota = Math.max(neededAtQuotaBytes, limitBytes + perByte * (growth - spare));
    const needed = Math.max(neededBytes, limitBytes - perByte * spare);
    return { ...estimate, ...report(resource, limitBytes, needed, atQuota, true) };
  };
  const estimates = [...memory("memory", host.memoryBytes), ...memory("heap", host.heapBytes), ...disk(host.diskBytes)];
  return estimates.map(measured);
}

/** Estimates what data takes of the memory or of the heap. Leases count as keys. */
function dataBytesIn(resource: "heap" | "memory", size: Pick<StoreUsage, "bytes" | "keys" | "indexBytes">): number {
  return COST.perByte[resource] * size.bytes + COST.memoryPerKey * size.keys +
    COST.perIndexByte * (size.indexBytes ?? 0);
}

/** Returns whether the store takes so little of this memory or heap that deleting keys is no remedy. */
export function isUsedOtherwise({ resource, limitBytes }: CapacityReport, usage: StoreUsage): boolean {
  const size = { ...usage, bytes: usage.bytes + usage.leaseBytes, keys: usage.keys + usage.leases };
  return (resource === "memory" || resource === "heap") && dataBytesIn(resource, size) < MINOR_SHARE * limitBytes;
}

interface ConnectionMemory {
  /** What HTTP connections may take now. */
  readonly bytes: number;
  /** What the host has beyond the estimate for a full store; 0 if that is unknown. */
  readonly surplusBytes: number;
}

/**
 * Connections may take the host's surplus, or half of what the store leaves now. Both are estimates, because measured
 * memory does not fall as soon as a connection is closed.
 */
export function connectionMemoryOf(usage: StoreUsage, memoryBytes: number | null): ConnectionMemory {
  const host = { memoryBytes, heapBytes: null, diskBytes: null };
  const [memory] = capacityOf({ quota: usage.maxBytes, ...usage }, undefined, host);
  if (memory === undefined) return { bytes: Infinity, surplusBytes: 0 };
  const { limitBytes, neededBytes, neededAtQuotaBytes } = memory;
  // A host may have been sized for a few large values, so further keys count only once they exist.
  const fullBytes = Math.max(
    COST.baseBytes + dataBytesIn("memory", { ...usage, bytes: Math.max(usage.maxBytes, usage.bytes) }),
    COST.leastMemory.bytes + COST.leastMemory.perByte * usage.maxBytes,
  );
  return {
    bytes: Math.max(limitBytes - fullBytes, (limitBytes - neededBytes) / 2, MIN_CONNECTION_SHARE * limitBytes),
    surplusBytes: Math.max(limitBytes - neededAtQuotaBytes, 0),
  };
}

function report(resource: string, limit: number, now: number, full: number, isNear: boolean): CapacityReport {
  return {
    resource,
    level: full <= limit ? "ok" : isNear ? "warning" : "notice",
    limitBytes: Math.round(limit),
    neededBytes: Math.round(now),
    neededAtQuotaBytes: Math.round(full),
  };
}

/** A resource that does not suffice for the quota. */
interface Shortage {
  readonly resource: string;
  /** Whether the store already needs nearly all of it. */
  readonly isNear: boolean;
  readonly text: string;
  readonly next: string;
}

/** Describes what the node lacks. Of memory and heap, only the scarcer one matters. */
export function shortagesOf(name: string, capacity: readonly CapacityReport[] = [], usage?: StoreUsage): Shortage[] {
  const short = capacity.filter(({ level }) => level !== "ok").sort((a, b) =>
    Number(b.level === "warning") - Number(a.level === "warning") || a.limitBytes - b.limitBytes
  );
  const memory = short.find(({ resource }) => resource === "memory" || resource === "heap");
  return [memory, short.find(({ resource }) => resource === "disk")].flatMap((one) =>
    one ? describe(name, one, usage) : []
  );
}

function describe(name: string, report: CapacityReport, usage: StoreUsage | undefined): Shortage {
  const { resource, level, limitBytes, neededBytes, neededAtQuotaBytes, freeBytes } = report;
  const free = freeBytes === undefined ? "" : ` (${formatBytes(freeBytes)} free)`;
  const [limit, now, full] = [limitBytes, neededBytes, neededAtQuotaBytes].map(formatBytes);
  const heapFlag = `DENO_V8_FLAGS=--max-old-space-size=${Math.ceil(neededAtQuotaBytes / 2 ** 28) * 256}`;
  const [has, remedy] = resource === "disk"
    ? [`about ${limit} of disk space for its state${free}`, `free disk space on the host of ${name}`]
    : resource === "heap"
    ? [`a heap limit of ${limit}`, `start ${name} with ${heapFlag} ${OTHER_RUNTIMES}`]
    : [`${limit} of memory`, `give ${name} more memory`];
  const isNear = level === "warning";
  const what = resource === "disk" ? "disk space" : "memory";
  // The estimate for a disk includes a transfer, so a node works with less.
  const needs = resource === "disk" ? `would need about ${full}` : `needs about ${now} now and ${full}`;
  const text = isNear
    ? `node ${name} may soon run out of ${what}: it has ${has}, and ${needs} at the quota`
    : `node ${name} has ${has}, and would need about ${full} if the store reached its quota`;
  if (isNear && usage && isUsedOtherwise(report, usage)) {
    return { resource, isNear, text, next: `${remedy}, or ${FIND_USER}` };
  }
  const fitsSomeQuota =
    limitBytes > ({ disk: COST.baseDiskBytes, heap: COST.baseBytes }[resource] ?? COST.leastMemory.bytes);
  const others = [...isNear ? ["delete keys"] : [], ...fitsSomeQuota ? ["lower the quota: paxos quota SIZE"] : []];
  const next = others.length === 0 ? remedy : `${remedy}, or ${others.join(" and ")}`;
  return { resource, isNear, text, next };
}

const REMEDIES = new Map([
  ["disk", "free disk space"],
  ["heap", `raise the heap limit with DENO_V8_FLAGS=--max-old-space-size=MEGABYTES ${OTHER_RUNTIMES}`],
]);

/** `insteadOfDeleting` replaces the advice to delete keys. */
function describeWithAdvice(
  low: readonly LowResource[],
  down: readonly string[],
  insteadOfDeleting: string | null,
): { text: string; next: string } {
  const resources = [...new Set(low.map(({ resource }) => resource))];
  const remedies = resources.map((resource) => REMEDIES.get(resource) ?? `add ${resource}`);
  const advice = insteadOfDeleting === null ? ["delete keys", ...remedies] : [...remedies, insteadOfDeleting];
  if (down.length > 0) advice.push(`start ${down.join(" and ")}`);
  return { text: describeLowResources(low), next: advice.join(", or ") };
}

/** Describes why the cluster refuses growth, for the log and `doctor`. */
export function describeLowSpace(low: readonly LowResource[], isStoreMinor: boolean): { text: string; next: string } {
  const { text, next } = describeWithAdvice(low, [], isStoreMinor ? FIND_USER : null);
  return {
    text: `the store has little or no space to grow, because ${text}; writes that do not fit are refused`,
    next,
  };
}

/** Explains the refusal of a write. */
export function refusalForSpace(
  storeBytes: number,
  low: readonly LowResource[],
  down: readonly string[],
): { text: string; next: string } {
  // A node does not know its peers' limits, so it cannot tell how much of their memory the store takes.
  const isMemory = low.every(({ resource }) => resource === "memory" || resource === "heap");
  const { text, next } = describeWithAdvice(low, down, isMemory ? FREE_MEMORY : null);
  const rounded = storeBytes < 1000 ? "" : ` (${formatBytes(storeBytes)})`;
  return { text: `all values together would take ${storeBytes} bytes${rounded} plus this write, and ${text}`, next };
}

/** Describes a store that is nearly full; `null` if it is not. */
export function describeNearlyFull({ bytes, maxBytes }: StoreUsage): { text: string; next: string } | null {
  if (bytes < 0.9 * maxBytes) return null;
  const when = bytes < maxBytes ? "; when it is full," : ", so";
  const text = `the store holds ${fullness(bytes, maxBytes)}${when} new values and jobs are refused`;
  return { text, next: "delete what you no longer need, or raise the quota: paxos quota SIZE" };
}

/** Example: `10 of 1000 bytes (1 %)`, or `12.3 MB of 256 MB (4 %)`. */
export function fullness(bytes: number, maxBytes: number): string {
  const sizes = maxBytes < 1e6 ? `${bytes} of ${maxBytes} bytes` : `${formatBytes(bytes)} of ${formatBytes(maxBytes)}`;
  return `${sizes} (${Math.floor(100 * bytes / maxBytes)} %)`;
}

/** Example: `the store from A: 12 MB of 48 MB (25 %), 1000 of 4000 keys`. */
export function describeTransfer(
  { from, keys, bytes, totalKeys, totalBytes, instancesBehind }: TransferReport,
): string {
  // The donor's store may have shrunk since.
  if (bytes >= totalBytes) return `changes from ${from}: ${instancesBehind} instances are missing`;
  return `the store from ${from}: ${fullness(bytes, totalBytes)}, ${keys} of ${totalKeys} keys`;
}
