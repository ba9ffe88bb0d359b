// Computes from a host's measurements how much weight its store may still gain. The section "When room runs out" in
// hosts.md repeats the main factors.
import { DISK_BYTES_PER_KEY } from "../log/checkpoints.ts";

/**
 * Disk space per byte of the store: two checkpoints while one replaces the other, and as much again for the journals
 * and the history, or for the second copies of a node without peers.
 */
const DISK_PER_BYTE = 4;
/** Space for the state file, its successor and the journals, with the largest values. */
export const WORKING_BYTES = 80_000_000;
/** A small disk sets this fraction aside instead. Its node keeps the journals short. */
export const WORKING_SHARE = 0.65;
/** The working space that repeated overwrites were measured to need, which depends on the size of the largest value. */
const LEAST_WORKING = { bytes: 5_000_000, perValueByte: 22 };
/** However small the values are, the keys and values may take only this fraction of a small disk. */
const MAX_STORE_SHARE = 0.2;
/** With less free space, the store does not grow even if its own files could shrink. */
const MIN_FREE_BYTES = 1_000_000;

/**
 * The usable fraction of the heap limit. Overwrites add a quarter for the history, and V8 gives up before it reaches
 * its limit.
 */
const USABLE_HEAP = 0.7;
/** Heap space for the requests of a burst. */
const REQUEST_BYTES = 32_000_000;
const USABLE_MEMORY = 0.9;
/**
 * Resident memory usually includes this much of the runtime's own executable. The kernel can drop those pages instead
 * of ending the process.
 */
const EXECUTABLE_BYTES = 30_000_000;
/** Resident memory per live byte, with the history, garbage and fragmentation. */
const MEMORY_PER_LIVE_BYTE = 1.8;
/** The most that new data takes in the heap. Later measurements give back what it has not taken. */
const HEAP_PER_WEIGHT = 2;
/** The cache leaves space for the writes between two measurements. */
const CACHE_MARGIN_BYTES = 2_000_000;
/** A node that runs at all can hold a store of this fraction of its limit. */
const MIN_STORE_SHARE = 1 / 32;

/**
 * Computing indexes may use up margins, as if the limits were this much higher. A node that writes have filled could
 * otherwise not get its indexes back after a restart.
 */
export const INDEXING_ALLOWANCE = 1.2;

export interface DiskSpace {
  readonly freeBytes: number;
  /** The size of all files of the node, except its reserve. */
  readonly ownBytes: number;
}

/** The live heap at a moment when the store had this weight. */
export interface HeapSample {
  readonly liveBytes: number;
  readonly weight: number;
}

/**
 * Returns how many bytes the store may still gain. A small disk sets aside only the working space that its values need.
 */
export function spareOnDisk(disk: DiskSpace, bytes: number, keys: number, longestValue: number): number {
  const limit = disk.freeBytes + disk.ownBytes;
  const revisions = DISK_BYTES_PER_KEY * keys;
  const working = LEAST_WORKING.bytes + LEAST_WORKING.perValueByte * longestValue;
  const small = Math.min((limit - working) / DISK_PER_BYTE - revisions, MAX_STORE_SHARE * limit);
  const large = (limit - Math.min(WORKING_BYTES, WORKING_SHARE * limit)) / DISK_PER_BYTE - revisions;
  const spare = Math.max(large, small) - bytes;
  return disk.freeBytes < Math.min(MIN_FREE_BYTES, disk.ownBytes / 20) ? Math.min(spare, 0) : spare;
}

export function spareInHeap(limit: number, sample: HeapSample, weight: number): number {
  return ceilingOf(USABLE_HEAP * limit - Math.min(REQUEST_BYTES, limit / 8), limit, sample) - weight;
}

/** `otherBytes` is the resident memory outside the heap. */
export function spareInMemory(limit: number, otherBytes: number, sample: HeapSample, weight: number): number {
  // The kernel may have dropped those pages already, so they only offset the margin.
  const droppableBytes = Math.min(EXECUTABLE_BYTES, otherBytes, (1 - USABLE_MEMORY) * limit);
  const usableBytes = USABLE_MEMORY * limit + droppableBytes - otherBytes;
  return ceilingOf(usableBytes / MEMORY_PER_LIVE_BYTE, limit, sample) - weight;
}

/** Returns the weight that takes as much of the heap as indexes of this size. */
export function indexWeight(bytes: number): number {
  return bytes / HEAP_PER_WEIGHT;
}

/**
 * Returns the limit on the cache of rows. It borrows a quarter of the heap that the store could still take, and is
 * empty well before a write would be refused.
 */
export function cacheBytesFor(spareWeight: number): number {
  return Math.max(HEAP_PER_WEIGHT * spareWeight / 4 - CACHE_MARGIN_BYTES, 0);
}

function ceilingOf(maxLiveBytes: number, limit: number, { liveBytes, weight }: HeapSample): number {
  return Math.max(weight + (maxLiveBytes - liveBytes) / HEAP_PER_WEIGHT, MIN_STORE_SHARE * limit);
}

/** Every sample includes some garbage, so the one that leaves more space is nearer to the truth. */
export function betterSample(a: HeapSample, b: HeapSample): HeapSample {
  return a.liveBytes - b.liveBytes < HEAP_PER_WEIGHT * (a.weight - b.weight) ? a : b;
}
