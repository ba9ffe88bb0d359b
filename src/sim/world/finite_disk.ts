import { Random } from "../../machine/random.ts";
import { spareOnDisk } from "../../service/headroom.ts";
import type { ChainState } from "../../state/chain_state.ts";
import type { SimSegments } from "./segments.ts";

interface Host {
  readonly node: { readonly state: ChainState } | null;
  readonly segments: SimSegments;
  readonly options: { readonly seed: number; readonly sharedUntilMs?: number; trueNow(): number };
}

/** How long another program takes the free space of a disk, or leaves it alone. */
const PERIOD_MS = 300;

/** Measures a simulated disk as a server does. Until `sharedUntilMs`, another program leaves no room for growth half of the time. */
export function measureDisk({ node, segments, options }: Host): { resource: string; spareWeight: number } {
  const [nowMs, ownBytes, contents] = [options.trueNow(), segments.bytes, node?.state.contents];
  const isTaken = nowMs < options.sharedUntilMs! && new Random(options.seed, Math.floor(nowMs / PERIOD_MS)).chance(0.5);
  const disk = { freeBytes: isTaken ? 0 : segments.capacity - ownBytes, ownBytes, stateFileBytes: 0 };
  return { resource: "disk", spareWeight: spareOnDisk(disk, contents?.bytes ?? 0, contents?.rows.size ?? 0) };
}
