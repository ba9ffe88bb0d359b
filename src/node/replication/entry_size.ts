import { MAX_GROWN_ENTRY_BYTES, SMALL_BYTES } from "../../store/limits.ts";
import type { Context } from "../context.ts";
import type { Heartbeats } from "../membership/heartbeats.ts";
import { SLOW_LINK_MS } from "../membership/round_trips.ts";

/** A peer counts as catching up if its heartbeat is more than this many instances behind. */
const MAX_LAG = 8;

/**
 * Limits a batch of updates to what flow control lets through in one round trip.
 *
 * One instance is open at a time, so on a distant link the limit may exceed the usual one.
 */
export class EntrySize {
  /** The peers that were behind at their last heartbeat. Large entries could outrun their transfers. */
  readonly #lagging = new Set<string>();

  constructor(
    private readonly node: Context,
    private readonly heartbeats: Heartbeats,
  ) {}

  /** The maximum JSON size of the next batch. */
  get maxBytes(): number {
    return this.#limit(this.heartbeats.roundTrips.quorumMs >= SLOW_LINK_MS);
  }

  /** The same once its calls have become commits, which can take several times the space. It grows on any link. */
  get maxCommittedBytes(): number {
    return this.#limit(true);
  }

  #limit(shouldGrow: boolean): number {
    const { links, peers, sizes, replication: { proposals } } = this.node;
    const linkBytes = proposals.bytes > Math.min(SMALL_BYTES, sizes.entry) ? links?.entryBytes ?? null : null;
    if (linkBytes === null) return sizes.entry;
    const grows = shouldGrow && !peers.some((name) => this.#lagging.has(name) && this.heartbeats.of(name) !== null);
    return Math.min(linkBytes, grows ? MAX_GROWN_ENTRY_BYTES : sizes.entry);
  }

  /** Call this with the instance in each heartbeat. */
  heard(from: string, instanceNumber: number): void {
    const isLagging = instanceNumber < this.node.instanceNumber - MAX_LAG && this.node.peers.includes(from);
    if (isLagging) this.#lagging.add(from);
    else this.#lagging.delete(from);
  }
}
