import { MAX_ENTRY_BYTES, MAX_GROWN_ENTRY_BYTES } from "../state/limits.ts";
import type { Context } from "./context.ts";
import { LINKS, SMALL_BYTES } from "./links.ts";
import type { Heartbeats } from "./peers/heartbeats.ts";
import { SLOW_LINK_MS } from "./peers/round_trips.ts";
import type { Entry } from "../state/entry.ts";
import { outputBytes, updateBytes } from "../state/sizes.ts";

/** A peer counts as catching up if its heartbeat is more than this many instances behind. */
const MAX_LAG = 8;

/**
 * Limits a batch of updates to what flow control lets through in one round trip.
 *
 * One instance is open at a time, so on a distant link the limit may exceed the usual one. That happens only under a
 * quota: all members then run protocol version 4, and must cope with a single update that is larger still.
 */
export class EntrySize {
  /** The peers that were behind at their last heartbeat. Large entries could outrun their transfers. */
  readonly #lagging = new Set<string>();

  constructor(
    private readonly node: Pick<Context, "instanceNumber" | "peers" | "proposals" | "sizes" | "state">,
    private readonly heartbeats: () => Heartbeats,
  ) {}

  /** The maximum JSON size of the next batch. */
  get maxBytes(): number {
    const { peers, proposals, sizes, state } = this.node;
    if (proposals.bytes <= Math.min(SMALL_BYTES, sizes.entry)) return sizes.entry;
    const heartbeats = this.heartbeats();
    const mayGrow = heartbeats.roundTrips.quorumMs >= SLOW_LINK_MS && state.quota !== undefined &&
      !peers.some((name) => this.#lagging.has(name) && heartbeats.of(name) !== null);
    return Math.min(proposals[LINKS]?.entryBytes ?? sizes.entry, mayGrow ? MAX_GROWN_ENTRY_BYTES : sizes.entry);
  }

  /** Call this with the instance in each heartbeat. */
  heard(from: string, instanceNumber: number): void {
    const isLagging = instanceNumber < this.node.instanceNumber - MAX_LAG && this.node.peers.includes(from);
    if (isLagging) this.#lagging.add(from);
    else this.#lagging.delete(from);
  }
}

// Without flow control, as on a custom host or beside an earlier release, a large update travels in the accept.
// Timeouts allow for that.

/** How fast a quorum on a local network receives and saves an update. */
export const USUAL_BYTES_PER_MS = 20_000;

/**
 * The same rate on a slow link. A large message travels over TCP and is seldom lost, so the long timeout seldom costs
 * anything.
 */
export const SLOWEST_BYTES_PER_MS = 1000;

const sizes = new WeakMap<Entry, number>();

/** Returns the size of the update that the current instance is about, if it is large and travels whole; otherwise 0. */
export function wholeUpdateBytes({ paxos, proposals }: Pick<Context, "paxos" | "proposals">): number {
  const entry = paxos.proposer.accept?.value ?? paxos.acceptor.acceptedValue;
  const bytes = entry === null ? proposals.nextBytes : bytesOf(entry);
  return bytes > MAX_ENTRY_BYTES && !proposals[LINKS]?.entryBytes ? bytes : 0;
}

function bytesOf(entry: Entry): number {
  // Only the last command of an entry can have a large output.
  const output = entry.migration ?? entry.outputs?.at(-1);
  const update = entry.updates?.at(-1);
  if (!output && entry.updates?.length !== 1) return 0;
  const valueLength = update?.value?.length ?? 0;
  if (!output && update!.steps === undefined) return valueLength + (update!.expect?.length ?? 0);
  // Measuring an output or a long transaction takes time.
  if (!sizes.has(entry)) sizes.set(entry, output ? outputBytes(output) + valueLength : updateBytes(update!));
  return sizes.get(entry)!;
}
