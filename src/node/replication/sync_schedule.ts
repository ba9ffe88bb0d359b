import type { Context } from "../context.ts";
import type { Heartbeats } from "../membership/heartbeats.ts";

/** A node that has advanced by this many instances in one sync interval skips its periodic request. */
const BUSY_INSTANCES = 32;
/** Peers count as high-latency if a round trip to a quorum takes longer than this. */
const HIGH_LATENCY_MS = 50;

/**
 * Picks the peer for each periodic sync request. Under load or on a slow link, a request would be stale on arrival and
 * fetch a needless snapshot, while the traffic itself reveals any gap.
 *
 * @internal
 */
export class SyncSchedule {
  /** Peers not yet asked in this round. Drawing without replacement bounds the wait when only one peer is reachable. */
  #unasked: string[] = [];
  /** Until when each high-latency peer is presumed to be in sync. */
  readonly #inStepUntilMs = new Map<string, number>();
  #instanceAtLastInterval = 0;

  constructor(readonly node: Context, private readonly heartbeats: Heartbeats) {}

  start(): void {
    this.#instanceAtLastInterval = this.node.instanceNumber;
  }

  /** Records a message about the current instance. */
  heardInStep(from: string): void {
    const { node, heartbeats: { roundTrips: { quorumMs } } } = this;
    if (quorumMs > HIGH_LATENCY_MS && node.peers.includes(from)) {
      this.#inStepUntilMs.set(from, node.env.now() + 2 * quorumMs);
    }
  }

  /** Returns the peer to ask in this interval, if any. A node that `needsSnapshot` always asks. */
  pick(needsSnapshot: boolean): string | undefined {
    const { env, instanceNumber, peers } = this.node;
    const isBusy = instanceNumber - this.#instanceAtLastInterval >= BUSY_INSTANCES;
    this.#instanceAtLastInterval = instanceNumber;
    if (isBusy && !needsSnapshot) return undefined;
    const left = this.#unasked.filter((peer) => peers.includes(peer));
    this.#unasked = left.length > 0 ? left : [...peers];
    const [peer] = this.#unasked.splice(Math.floor(env.random() * this.#unasked.length), 1);
    const isInStep = peer !== undefined && env.now() < (this.#inStepUntilMs.get(peer) ?? -Infinity);
    return isInStep && !needsSnapshot ? undefined : peer;
  }
}
