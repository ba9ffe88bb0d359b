import type { Chain } from "../node/chain.ts";
import type { ChainMessage } from "../node/messages.ts";
import type { Constructor } from "./constructor.ts";

/** Minimum interval between sync requests, and between snapshots, to one peer. */
export const SYNC_PAUSE_MS = 50;
/** A node that has advanced by this many instances in one sync interval skips its periodic request. */
const BUSY_INSTANCES = 32;

/**
 * Catches up on missed instances, since a lagging node cannot vote. It sends its instance number to a random peer periodically, and
 * immediately to a peer that is seen to be ahead. A peer that is ahead replies with a snapshot.
 */
export function Synchronization<B extends Constructor<Chain>>(Base: B): B {
  return class Synchronization extends Base {
    #askedAtMs = new Map<string, number>();
    #snapshotSentAtMs = new Map<string, number>();
    /** Peers not yet asked in this round. Drawing without replacement bounds the wait when only one peer is reachable. */
    #unasked: string[] = [];
    /** The instance at which this node asked last. */
    #askedAt = -1;
    /** A peer that was seen to be ahead again while requests were rate-limited. */
    #ahead: { readonly name: string; readonly of: number } | null = null;
    /** Until when each high-latency peer is presumed to be in sync. */
    #inStepUntilMs = new Map<string, number>();
    #instanceAtLastInterval = 0;

    override start(): void {
      super.start();
      this.#instanceAtLastInterval = this.instanceNumber;
      for (const name of this.peers) this.#ask(name);
    }

    override isCurrent(from: string, message: ChainMessage): boolean {
      const isCurrent = super.isCurrent(from, message);
      const { quorumMs } = this.introductions.roundTrips;
      if (isCurrent && quorumMs > SYNC_PAUSE_MS && this.peers.includes(from)) {
        this.#inStepUntilMs.set(from, this.env.now() + 2 * quorumMs);
      }
      return isCurrent;
    }

    override peerIsAhead(name: string): void {
      super.peerIsAhead(name);
      this.#ask(name);
      if (this.#askedAt === this.instanceNumber || this.#ahead?.of === this.instanceNumber) return;
      // Without a retry, this node could trail by one instance forever and never vote.
      this.#ahead = { name, of: this.instanceNumber };
      this.out.setTimer("catch up", SYNC_PAUSE_MS + 1);
    }

    override peerIsBehind(name: string): void {
      super.peerIsBehind(name);
      // A snapshot with an unknown lease would stop the peer from voting for a full lease window.
      if (this.leaseView() === "unknown") return;
      if (this.#passesRateLimit(this.#snapshotSentAtMs, name)) this.sendSnapshot(name);
    }

    override timerFired(name: string): void {
      super.timerFired(name);
      if (name === "catch up" && this.#ahead?.of === this.instanceNumber) this.#ask(this.#ahead.name);
    }

    override syncIntervalElapsed(): void {
      super.syncIntervalElapsed();
      const isBusy = this.instanceNumber - this.#instanceAtLastInterval >= BUSY_INSTANCES;
      this.#instanceAtLastInterval = this.instanceNumber;
      // Under load, the request would be stale on arrival and fetch a needless snapshot. The traffic itself reveals any gap.
      if (isBusy && this.leaseView() !== "unknown") return;
      const { peers } = this;
      const left = this.#unasked.filter((peer) => peers.includes(peer));
      this.#unasked = left.length > 0 ? left : [...peers];
      const [peer] = this.#unasked.splice(Math.floor(this.env.random() * this.#unasked.length), 1);
      if (peer !== undefined && !this.#isInStep(peer)) this.#ask(peer);
    }

    /** A sync message to a busy high-latency peer is stale on arrival, and would trigger a needless snapshot. */
    #isInStep(name: string): boolean {
      return this.env.now() < (this.#inStepUntilMs.get(name) ?? -Infinity) && this.leaseView() !== "unknown";
    }

    /** Sends this node's position to the peer. If the peer is ahead, it answers with a snapshot. */
    #ask(name: string): void {
      if (!this.#passesRateLimit(this.#askedAtMs, name)) return;
      this.#askedAt = this.instanceNumber;
      // A node that does not know the master needs a snapshot as well.
      const missing = this.leaseView() === "unknown" ? 1 : 0;
      this.out.send(name, { type: "sync", instanceNumber: Math.max(this.instanceNumber - missing, 0) });
    }

    #passesRateLimit(times: Map<string, number>, name: string): boolean {
      const nowMs = this.env.now();
      if (nowMs - (times.get(name) ?? -Infinity) < SYNC_PAUSE_MS) return false;
      times.set(name, nowMs);
      return true;
    }
  };
}
