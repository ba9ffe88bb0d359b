import { statfsSync } from "node:fs";
import { getHeapSpaceStatistics, getHeapStatistics, type HeapSpaceInfo } from "node:v8";
import type { Sizes } from "../../node/sizes.ts";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { dirname } from "../../system/platform/paths.ts";
import { platform } from "../../system/platform/platform.ts";
import { serverPlatform } from "../../system/platform/server_platform.ts";
import type { HostLimits } from "../../node/status/capacity.ts";
import {
  betterSample,
  cacheBytesFor,
  type DiskSpace,
  type HeapSample,
  INDEXING_ALLOWANCE,
  indexWeight,
  spareInHeap,
  spareInMemory,
  spareOnDisk,
  WORKING_BYTES,
} from "../../node/status/headroom.ts";
import type { MachineState } from "../../machine/run/machine_state.ts";
import type { Draft } from "../../common/draft.ts";
import { OwnFiles } from "../../system/storage/disk_space.ts";
import { logDirectory } from "../../system/storage/log_directory.ts";
import type { LogStore } from "../../system/storage/log_store.ts";
import { memoryLimit } from "./memory_limit.ts";
import { checkpointBytesOf } from "../../node/log/checkpoints.ts";

/**
 * The heap limit includes the young generation, which holds no keys. This is its size with `V8_FLAGS`; Node.js has
 * several times as much.
 */
const MIN_YOUNG_BYTES = 24 * 2 ** 20;
/** The margins of `spareInHeap` already allow for this much of the young generation. */
const COVERED_YOUNG_BYTES = 12 * 2 ** 20;
/** A new space with fewer free bytes counts as full. Beyond its limit, it has at most one page of 256 KiB free. */
const FULL_NEW_SPACE_BYTES = 2 ** 20;
/**
 * Above this much free space, only the periodic check measures the disk, because listing a large store's segments takes
 * milliseconds.
 */
const AMPLE_BYTES = 1_000_000_000;

/**
 * The limits on the size of an entry that a node may report. There are only a few, because each change of the limit
 * costs a heartbeat.
 */
const ENTRY_STEPS = [2_500_000, 1_500_000, 1_100_000, 550_000, 275_000, 110_000, 50_000];
/**
 * Saving an entry may take this many times its size: two copies in the journal, and two padded ones in a state file.
 */
const DISK_PER_ENTRY_BYTE = 6;

/** After a longer pause between two checks, another computation of indexes has begun. */
const INDEXING_GAP_MS = 10_000;

/** The magic numbers of Linux for file systems that lose their content with a reboot or with their container. */
const VOLATILE: Readonly<Record<number, string>> = {
  0x01021994: "tmpfs",
  0x858458f6: "ramfs",
  0x794c7630: "overlayfs",
};

/** Returns the name of the file system that holds `path`, if it is listed in `VOLATILE`. */
export function volatileFileSystemOf(path: string): string | undefined {
  return platform.os === "linux"
    ? VOLATILE[queryIfPermitted("statfs", () => statfsSync(path).type >>> 0) ?? 0]
    : undefined;
}

/** Returns the limit on the memory; `null` if it is unknown. */
export function knownMemory(): number | null {
  return queryIfPermitted("systemMemoryInfo", memoryLimit) || null;
}

/** Measures the disk and the memory of a node, and makes its files fit a disk that is nearly full. */
export class HostGauge {
  readonly #files: OwnFiles;
  #disk: DiskSpace | null = null;
  /** The free space as the file system reports it. */
  #freeBytes = 0;
  #blockBytes: number | undefined;
  #memoryBytes: number | null = knownMemory();
  #youngBytes = MIN_YOUNG_BYTES;
  readonly #maxOldBytes: number = serverPlatform.oldSpaceBytes?.() ?? Infinity;
  /** The last check while indexes were computed. */
  #indexing: Readonly<{ sample: HeapSample; atMs: number }> | null = null;
  #sample: HeapSample = { liveBytes: Infinity, weight: 0 };
  /**
   * V8 does not report its live heap. The used heap comes closest after a full collection, which is when finalizers
   * run.
   */
  readonly #collections = new FinalizationRegistry<null>(() => {
    this.#sample = this.#sampleOf(getHeapStatistics().used_heap_size);
    this.#collections.register({}, null);
  });

  /** `sizes` are those of the node, and `log` names the directory of its files. */
  constructor(
    private readonly state: MachineState,
    private readonly sizes: Draft<Sizes>,
    private readonly store: Pick<LogStore, "machine" | "statePath" | "savesSpace">,
    private readonly log: { readonly directory: string },
  ) {
    this.#files = new OwnFiles(store.machine, store.statePath);
    this.#collections.register({}, null);
  }

  /** Must be called periodically. */
  check(): void {
    this.#memoryBytes = knownMemory();
    const disk = this.#measureDisk();
    if (disk !== null) this.#files.growReserve(this.#freeBytes, disk.ownBytes);
  }

  /** Returns the scarcest resource, the weight that it still has space for, and any limit on the size of an entry. */
  freeSpace(): { readonly resource: string; readonly spareWeight: number; readonly entryBytes?: number } {
    const [resource, spareWeight] = Object.entries(this.limits().spare).sort((a, b) => a[1] - b[1])[0]!;
    const disk = this.#disk;
    if (disk === null || !this.store.savesSpace) return { resource, spareWeight };
    // The next checkpoint must still fit, because only that frees the space of the journal.
    const spareBytes = disk.freeBytes - checkpointBytesOf(this.state.contents);
    return {
      resource,
      spareWeight,
      entryBytes: ENTRY_STEPS.find((bytes) => DISK_PER_ENTRY_BYTE * bytes <= spareBytes) ?? 0,
    };
  }

  hasMemoryForIndexes(): boolean {
    const atMs = performance.now();
    // Computing an index makes much garbage, and so does a discarded index. Only the best sample since its start
    // counts.
    if (this.#indexing !== null && atMs - this.#indexing.atMs < INDEXING_GAP_MS) {
      this.#sample = betterSample(this.#sample, this.#indexing.sample);
    }
    const { heap, memory } = this.#measureMemory(INDEXING_ALLOWANCE);
    this.#indexing = { sample: this.#sample, atMs };
    return Math.min(heap, memory) > 0;
  }

  limits(): Required<HostLimits> {
    const { bytes, longestValue, rows, leases } = this.state.contents;
    const { heapBytes, heap, memory } = this.#measureMemory();
    rows.cache.resize(cacheBytesFor(Math.min(heap, memory)));
    const disk = this.#freeBytes > AMPLE_BYTES && !this.store.savesSpace ? this.#disk : this.#measureDisk();
    return {
      heapBytes: heapBytes || null,
      memoryBytes: this.#memoryBytes,
      diskBytes: disk && this.#freeBytes + disk.ownBytes,
      freeDiskBytes: disk && this.#freeBytes,
      spare: {
        disk: disk ? spareOnDisk(disk, bytes + leases.bytes, rows.size, longestValue) : Infinity,
        heap,
        memory,
      },
    };
  }

  get #weightInMemory(): number {
    return this.state.contents.weight + indexWeight(this.state.indexes?.bytes ?? 0);
  }

  /** The cache gives its memory back when the store needs it. It usually takes half of its own estimate. */
  #sampleOf(usedBytes: number): HeapSample {
    const cacheBytes = this.state.contents.rows.cache.bytes;
    return { liveBytes: usedBytes - cacheBytes / 2, weight: this.#weightInMemory };
  }

  /** Returns the heap limit, and the spare weight in the heap and in memory. `scale` multiplies both limits. */
  #measureMemory(scale = 1): Readonly<Record<"heapBytes" | "heap" | "memory", number>> {
    const weight = this.#weightInMemory;
    const { heap_size_limit: heapBytes, used_heap_size: liveBytes, total_physical_size: resident } =
      getHeapStatistics();
    const sample = this.#sample = betterSample(this.#sample, this.#sampleOf(liveBytes));
    const newSpace = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space");
    this.#youngBytes = Math.max(this.#youngBytes, newSpace ? leastYoungBytes(newSpace) : 0);
    const memoryBytes = this.#memoryBytes;
    const otherBytes = Math.max(serverPlatform.residentBytes() - resident, 0);
    // The new space may show its full size only when a small old space is nearly full.
    const oldBytes = Math.min(heapBytes - this.#youngBytes, this.#maxOldBytes) +
      COVERED_YOUNG_BYTES;
    return {
      heapBytes,
      heap: heapBytes ? spareInHeap(scale * oldBytes, sample, weight) : Infinity,
      memory: memoryBytes ? spareInMemory(scale * memoryBytes, otherBytes, sample, weight) : Infinity,
    };
  }

  #measureDisk(): DiskSpace | null {
    const { store, sizes } = this;
    const found = queryIfPermitted("statfs", () => statfsSync(dirname(store.statePath)));
    // Some virtual file systems report no size.
    if (!found?.blocks) return this.#disk = null;
    this.#blockBytes ??= blockBytesOf(dirname(store.statePath)) ?? found.bsize;
    this.#freeBytes = found.bavail * this.#blockBytes;
    const disk = this.#files.measure(logDirectory(store.statePath, this.log.directory), this.#freeBytes);
    store.savesSpace = disk.freeBytes < WORKING_BYTES;
    // A checkpoint may use the space of a reserve that has been released.
    sizes.disk = { ...disk, freeBytes: this.#freeBytes };
    return this.#disk = disk;
  }
}

/**
 * Returns a lower bound on the size of the young generation, which V8 does not report. The new space is two thirds of
 * it, and reaches its limit early when the store grows. A full new space tells nothing, because V8 lets it exceed the
 * limit until the next collection.
 */
export function leastYoungBytes(newSpace: Pick<HeapSpaceInfo, "space_size" | "space_available_size">): number {
  return newSpace.space_available_size < FULL_NEW_SPACE_BYTES ? 0 : 1.5 * newSpace.space_size;
}

/**
 * Linux counts blocks in units of `f_frsize`, which the runtimes omit or copy from `f_bsize`. On virtiofs, that can be
 * 256 times as much.
 */
function blockBytesOf(directory: string): number | null {
  return platform.os === "linux" && Number(serverPlatform.outputOf("stat", ["-f", "-c", "%S", "--", directory])) ||
    null;
}

/** Calls `read` to query the operating system, if the process's permissions allow that without a prompt. */
function queryIfPermitted<T>(kind: "statfs" | "systemMemoryInfo", read: () => T): T | null {
  return ignoreErrors(() => serverPlatform.mayAsk(kind) ? read() : null);
}
