import type { BaseChain } from "../chain/chain.ts";
import type { BaseOutbox, BaseTimer } from "../chain/outbox.ts";
import type { Constructor } from "./constructor.ts";

/** Minimum interval between sync requests, and between snapshots, to one peer. */
export const SYNC_PAUSE_MS = 50;

/**
 * Catches up on missed instances, since a lagging node cannot vote. It sends its instance number to a random peer
 * periodically, and immediately to a peer that is seen to be ahead. A peer that is ahead replies with a snapshot.
 */
export function Synchronization<B extends Constructor<BaseChain>>(Base: B): B {
  return class Synchronization extends Base {
    declare readonly out: BaseOutbox<BaseTimer>;
    #askedAtMs = new Map<string, number>();
    #snapshotSentAtMs = new Map<string, number>();
    /** This node's instance number when it last sent a sync request. */
    #askedInInstance = -1;
    /** A peer that was seen to be ahead again while requests were rate-limited. */
    #ahead: { readonly name: string; readonly inInstance: number } | null = null;

    override start(): void {
      super.start();
      for (const name of this.peers) this.#ask(name);
    }

    override syncIntervalElapsed(): void {
      super.syncIntervalElapsed();
      const peer = this.pickSyncPeer();
      if (peer !== undefined) this.#ask(peer);
    }

    override peerIsBehind(name: string): void {
      super.peerIsBehind(name);
      if (this.isFullyInformed && this.#passesRateLimit(this.#snapshotSentAtMs, name)) this.sendSnapshot(name);
    }

    override peerIsAhead(name: string): void {
      super.peerIsAhead(name);
      this.#ask(name);
      if (this.#askedInInstance === this.instanceNumber || this.#ahead?.inInstance === this.instanceNumber) return;
      // Without a retry, this node could trail by one instance forever and never vote.
      this.#ahead = { name, inInstance: this.instanceNumber };
      this.out.setTimer("catch up", SYNC_PAUSE_MS + 1);
    }

    override timerFired(name: BaseTimer): void {
      super.timerFired(name);
      if (name === "catch up" && this.#ahead?.inInstance === this.instanceNumber) this.#ask(this.#ahead.name);
    }

    /**
     * Sends this node's position to the peer. A node that is not fully informed claims to be behind, to get a snapshot
     * anyway.
     */
    #ask(name: string): void {
      if (!this.#passesRateLimit(this.#askedAtMs, name)) return;
      this.#askedInInstance = this.instanceNumber;
      const instanceNumber = this.isFullyInformed ? this.instanceNumber : Math.max(this.instanceNumber - 1, 0);
      this.out.send(name, { type: "sync", instanceNumber });
    }

    #passesRateLimit(times: Map<string, number>, name: string): boolean {
      const nowMs = this.env.now();
      if (nowMs - (times.get(name) ?? -Infinity) < SYNC_PAUSE_MS) return false;
      times.set(name, nowMs);
      return true;
    }
  };
}
