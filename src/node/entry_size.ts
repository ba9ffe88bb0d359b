import type { Update } from "../state/entry.ts";
import { MAX_GROWN_ENTRY_BYTES } from "../state/limits.ts";
import { updateBytes } from "../state/sizes.ts";
import type { Context } from "./context.ts";
import type { Heartbeats } from "./peers/heartbeats.ts";
import type { LinkProbes } from "./peers/link_probes.ts";
import { SLOW_LINK_MS } from "./peers/round_trips.ts";

/** The factor by which the limit grows and shrinks. */
const STEP = 1.5;
/**
 * How many round trips a batch may take: for a leader, and for a node that forwards or prepares. TCP paces a burst over about half a round
 * trip even on an idle link. A follower takes over after about six.
 */
const [LEADER_ROUND_TRIPS, OTHER_ROUND_TRIPS] = [2, 5];
/** After this long without a queue, nothing is known about the link any more. */
const IDLE_RESET_MS = 2000;
/** A peer whose heartbeat is more instances behind is catching up. */
const MAX_LAG = 8;

/** A batch whose way into the chain is being timed. */
interface Sample {
  readonly last: Update;
  readonly count: number;
  readonly bytes: number;
  readonly dueMs: number;
}

/**
 * Limits the size of a batch of updates, as a congestion window does in TCP.
 *
 * One instance is open at a time, so a slow link carries one entry per round trip. While a queue has built up, the limit grows as long as
 * batches take little longer than small messages, and shrinks when they do not. It takes effect only under a quota: all members then run
 * protocol version 4, and must cope with a single update that is larger still.
 */
export class EntrySize {
  #grownBytes = 0;
  /** The shortest round trip since the queue has built up. Later samples include the time behind large messages. */
  #roundTripMs = Infinity;
  #queuedAtMs = -Infinity;
  #sample: Sample | null = null;
  /** The peers that were behind at their last heartbeat. Large entries could outrun their transfers. */
  readonly #lagging = new Set<string>();

  constructor(
    private readonly node: Pick<
      Context,
      "env" | "instanceNumber" | "peers" | "promisedEarlier" | "proposals" | "sizes" | "state"
    >,
    private readonly heartbeats: () => Heartbeats,
    private readonly probes: LinkProbes,
  ) {}

  /** The maximum JSON size of the next batch. */
  get maxBytes(): number {
    const { env, peers, sizes } = this.node;
    const hasGrown = this.#grownBytes > sizes.entry && env.now() - this.#queuedAtMs < IDLE_RESET_MS;
    if (!hasGrown || !this.probes.havePassed) return sizes.entry;
    const isAnyLagging = peers.some((name) => this.#lagging.has(name) && this.heartbeats().of(name) !== null);
    return isAnyLagging ? sizes.entry : this.#grownBytes;
  }

  /** Call this with the instance in each heartbeat. */
  heard(from: string, instanceNumber: number): void {
    const isLagging = instanceNumber < this.node.instanceNumber - MAX_LAG && this.node.peers.includes(from);
    if (isLagging) this.#lagging.add(from);
    else this.#lagging.delete(from);
  }

  /** Call this after each decision, once the chosen updates have left the queue. */
  learned(): void {
    const { env, proposals, promisedEarlier, sizes, state } = this.node;
    if (this.#sample === null && proposals.bytes <= sizes.entry) return;
    const { quorumMs } = this.heartbeats().roundTrips;
    const isSlow = quorumMs >= SLOW_LINK_MS && state.quota !== undefined;
    if (!isSlow || env.now() - this.#queuedAtMs >= IDLE_RESET_MS) this.#reset();
    if (this.#sample !== null) this.#adjust(this.#sample);
    if (!isSlow || proposals.bytes <= sizes.entry) return;
    this.#queuedAtMs = env.now();
    this.#roundTripMs = Math.min(this.#roundTripMs, quorumMs);
    if (this.#sample !== null) return;
    const updates = proposals.nextEntry(state.members, this.maxBytes)?.updates ?? [];
    // A subclass of the queue may hold updates back.
    if (updates.length === 0) return;
    this.#sample = {
      last: updates.at(-1)!,
      count: updates.length,
      bytes: updates.reduce((sum, update) => sum + updateBytes(update), 0),
      dueMs: env.now() + this.#roundTripMs * (promisedEarlier ? LEADER_ROUND_TRIPS : OTHER_ROUND_TRIPS),
    };
  }

  #adjust({ last, count, bytes, dueMs }: Sample): void {
    const { env, instanceNumber, state } = this.node;
    if (env.now() > dueMs) this.#grownBytes = Math.min(this.#grownBytes, bytes) / STEP;
    else if (state.sessions.resultOf(last, instanceNumber) === null) return;
    else {
      // Only what was sent proves anything, so the limit never runs far ahead of the batches. But one more update must fit.
      const nextBytes = bytes * Math.max(STEP, 1 + STEP / count);
      this.#grownBytes = Math.min(Math.max(this.#grownBytes, nextBytes), MAX_GROWN_ENTRY_BYTES);
      this.probes.refresh();
    }
    this.#sample = null;
  }

  #reset(): void {
    this.#grownBytes = 0;
    this.#roundTripMs = Infinity;
    this.#sample = null;
  }
}
