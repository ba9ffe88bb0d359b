import type { NodeEvent } from "../server/log.ts";
import { Histogram } from "./histogram.ts";

/** The upper bounds of the histogram of save times, in milliseconds. */
export const SAVE_BOUNDS_MS: readonly number[] = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500];

/** Counts events of a node, for `/metrics`. */
export class Counts {
  /** Instances that the node has learned individually. */
  learned = 0;
  /** The updates of clients in those instances. */
  updates = 0;
  /** How often the node has caught up from a snapshot. */
  snapshots = 0;
  /** Discarded messages, by reason. */
  readonly drops: Map<string, number> = new Map();
  /** How long saves took. */
  readonly saves: Histogram = new Histogram(SAVE_BOUNDS_MS);

  add(event: NodeEvent): void {
    if (event.kind === "chosen") {
      this.learned++;
      this.updates += event.entry.updates?.length ?? 0;
    }
    if (event.kind === "caught_up") this.snapshots++;
    if (event.kind === "saved") this.saves.add(event.saveMs);
    if (event.kind !== "dropped") return;
    for (const [reason, count] of event.counts) this.drops.set(reason, (this.drops.get(reason) ?? 0) + count);
  }
}
