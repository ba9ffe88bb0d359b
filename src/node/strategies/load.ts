import type { ReplicatedValue } from "../replicated_value.ts";
import { SLOWEST_BYTES_PER_MS } from "../replication/whole_updates.ts";

/** A cluster is under load once this many entries with updates were chosen within the load window. */
const LOAD_ENTRIES = 4;
/** The default length of that window on a network without delay. */
const LOAD_WINDOW_MS = 400;
/** The window grows by this many round trips for each entry, or a distant cluster could never be under load. */
const ROUND_TRIPS_PER_ENTRY = 3;
/** The most time that is allowed for an entry with a large update, which takes long to save on a slow host. */
const LARGE_ENTRY_MS = 1000;

/** Tells from the times of the latest decisions whether the cluster is under load. */
export class Load {
  /** When the latest entries with updates were chosen, oldest first. */
  readonly #chosenAtMs: number[] = new Array(LOAD_ENTRIES).fill(-Infinity);

  constructor(private readonly node: ReplicatedValue) {}

  get isHigh(): boolean {
    const { env, settings, membership } = this.node;
    const beyondMs = env.now() - this.#chosenAtMs[0]! - (settings.loadWindowMs ?? LOAD_WINDOW_MS);
    if (beyondMs < 0) return true;
    const { quorumMs } = membership.heartbeats.roundTrips;
    return beyondMs < LOAD_ENTRIES * (ROUND_TRIPS_PER_ENTRY * quorumMs + this.largeEntryMs);
  }

  /**
   * How much longer an entry may take while large updates wait. A few of them a second can use up a host, and in a duel
   * each would be saved several times.
   */
  get largeEntryMs(): number {
    const { sizes, replication: { proposals: { bytes, size } } } = this.node;
    return bytes > size * sizes.entry ? Math.min(bytes / SLOWEST_BYTES_PER_MS, LARGE_ENTRY_MS) : 0;
  }

  countEntry(): void {
    this.#chosenAtMs.shift();
    this.#chosenAtMs.push(this.node.env.now());
  }
}
