// The free space of a simulated disk.
import type { Draft } from "../../common/draft.ts";
import { Random } from "../../machine/define/random.ts";
import type { NodeOptions } from "../../node/ports.ts";
import { DEFAULT_SIZES, type Sizes } from "../../node/sizes.ts";
import { spareOnDisk } from "../../node/status/headroom.ts";
import type { ChainState } from "../../store/chain_state.ts";
import type { SimLogFiles } from "./log_files.ts";

interface Host {
  readonly node: { readonly state: ChainState; readonly sizes: Draft<Sizes> } | null;
  readonly files: SimLogFiles;
  readonly options: {
    readonly seed: number;
    readonly sizes?: Sizes;
    readonly sharedUntilMs?: number;
    trueNow(): number;
  };
}

/** How long another program takes the free space of a disk, or leaves it alone. */
const PERIOD_MS = 300;

/**
 * Returns the options for the node of a host with a finite disk. It gets its own sizes, because measurements change
 * them.
 */
export function finiteDisk(host: Host): Pick<NodeOptions, "sizes" | "measureSpace"> {
  return { sizes: { ...host.options.sizes ?? DEFAULT_SIZES }, measureSpace: () => measureDisk(host) };
}

/**
 * Measures a simulated disk as a server does. Until `sharedUntilMs`, another program leaves no space for growth half of
 * the time.
 */
function measureDisk({ node, files, options }: Host): { resource: string; spareWeight: number } {
  const nowMs = options.trueNow();
  const ownBytes = files.bytes;
  const contents = node?.state.contents;
  const isTaken = nowMs < options.sharedUntilMs! && new Random(options.seed, Math.floor(nowMs / PERIOD_MS)).chance(0.5);
  const disk = { freeBytes: isTaken ? 0 : files.capacity - ownBytes, ownBytes, reserveBytes: 0 };
  if (node !== null) node.sizes.disk = disk;
  const { bytes = 0, rows, longestValue = 0 } = contents ?? {};
  return { resource: "disk", spareWeight: spareOnDisk(disk, bytes, rows?.size ?? 0, longestValue) };
}
