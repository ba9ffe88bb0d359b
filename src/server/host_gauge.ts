import { statfsSync } from "node:fs";
import { totalmem } from "node:os";
import process from "node:process";
import { getHeapStatistics } from "node:v8";
import { DEFAULT_SIZES, type Sizes } from "../node/sizes.ts";
import { dirname } from "../platform/paths.ts";
import type { HostLimits } from "../service/capacity.ts";
import {
  betterSample,
  type DiskSpace,
  type HeapSample,
  segmentSpace,
  spareInHeap,
  spareInMemory,
  spareOnDisk,
  WORKING_BYTES,
} from "../service/headroom.ts";
import type { ChainState } from "../state/chain_state.ts";
import type { Draft } from "../state/draft.ts";
import { historyWeightOf, MIN_HISTORY_BYTES } from "../state/limits.ts";
import { OwnFiles } from "../storage/disk_space.ts";
import { segmentDirectory } from "../storage/segment_files.ts";
import type { StateStore } from "../storage/state_store.ts";

/** With more free space, the periodic check measures often enough. Listing the segments of a large store takes milliseconds. */
const AMPLE_BYTES = 1_000_000_000;

/** Measures the disk and the memory of a node, and makes its files fit a disk that is nearly full. */
export class HostGauge {
  readonly #files: OwnFiles;
  #disk: DiskSpace | null = null;
  #memoryBytes: number | null = memoryLimit();
  #sample: HeapSample = { liveBytes: Infinity, weight: 0 };
  /** V8 does not report its live heap. The used heap comes closest after a full collection, which is when finalizers run. */
  readonly #collections = new FinalizationRegistry<null>(() => {
    this.#sample = { liveBytes: getHeapStatistics().used_heap_size, weight: this.state.contents?.weight ?? 0 };
    this.#collections.register({}, null);
  });

  /** `sizes` are those of the node, and `log` names the directory of its segments. */
  constructor(
    private readonly state: ChainState,
    private readonly sizes: Draft<Sizes>,
    private readonly store: StateStore,
    private readonly log: { readonly directory: string },
  ) {
    this.#files = new OwnFiles(store.machine, store.path);
    this.#collections.register({}, null);
  }

  /** Must be called periodically. */
  check(): void {
    this.#memoryBytes = memoryLimit();
    const disk = this.#measureDisk();
    if (disk !== null) this.#files.growReserve(disk.freeBytes, disk.ownBytes);
  }

  /** Returns the scarcest resource, and the weight that it still has room for. */
  room(): { readonly resource: string; readonly spareWeight: number } {
    const [resource, spareWeight] = Object.entries(this.limits().spare).sort((a, b) => a[1] - b[1])[0]!;
    return { resource, spareWeight };
  }

  limits(): Required<HostLimits> {
    const { weight = 0, bytes = 0, rows, leases } = this.state.contents ?? {};
    const { heap_size_limit: heapBytes, used_heap_size: liveBytes, total_physical_size: resident } =
      getHeapStatistics();
    const sample = this.#sample = betterSample(this.#sample, { liveBytes, weight });
    const disk = (this.#disk?.freeBytes ?? 0) > AMPLE_BYTES ? this.#disk : this.#measureDisk();
    const memoryBytes = this.#memoryBytes;
    const otherBytes = Math.max(Deno.memoryUsage().rss - resident, 0);
    return {
      heapBytes: heapBytes || null,
      memoryBytes,
      diskBytes: disk && disk.freeBytes + disk.ownBytes,
      spare: {
        disk: disk ? spareOnDisk(disk, bytes + (leases?.bytes ?? 0), rows?.size ?? 0) : Infinity,
        heap: heapBytes ? spareInHeap(heapBytes, sample, weight) : Infinity,
        memory: memoryBytes ? spareInMemory(memoryBytes, otherBytes, sample, weight) : Infinity,
      },
    };
  }

  #measureDisk(): DiskSpace | null {
    const { store, sizes, state } = this;
    const found = ask("statfs", () => statfsSync(dirname(store.path)));
    // Some virtual file systems report no size.
    if (!found?.blocks) return this.#disk = null;
    const own = this.#files.measure(segmentDirectory(store.path, this.log.directory));
    const disk = { freeBytes: found.bavail * found.bsize, ...own };
    // Speed and the history on disk give way first. The state file has four copies of the tail, and a segment two of its content.
    store.savesSpace = sizes.savesSpace = disk.freeBytes < WORKING_BYTES;
    sizes.tail = store.savesSpace ? sizes.segment : DEFAULT_SIZES.tail;
    const histories = historyWeightOf(state.contents?.bytes ?? 0) / MIN_HISTORY_BYTES;
    sizes.kept = Math.min(segmentSpace(disk) / 2 / histories, DEFAULT_SIZES.kept);
    return this.#disk = disk;
  }
}

function memoryLimit(): number | null {
  return ask("systemMemoryInfo", () => Math.min(totalmem(), process.constrainedMemory() || Infinity)) || null;
}

/** Asks the operating system, as far as the process's permissions allow without a prompt. */
function ask<T>(kind: "statfs" | "systemMemoryInfo", read: () => T): T | null {
  try {
    return Deno.permissions.querySync({ name: "sys", kind }).state === "granted" ? read() : null;
  } catch {
    return null;
  }
}
