import type { Chain } from "../node/chain.ts";
import type { ChainMessage, PeerMessage } from "../node/messages.ts";
import { isPrematureSnapshot } from "../node/versions/protocol_v1.ts";
import type { Constructor } from "./constructor.ts";

/** A peer gets at most one question and one snapshot in this time, in milliseconds. */
export const SYNC_PAUSE_MS = 50;

/**
 * Keeps the chain up to date. It regularly tells a random peer its position, and asks at once when a message shows that a peer is ahead.
 * That peer answers with a snapshot.
 *
 * A node that is behind cannot vote, so bring it up to date.
 */
export function Synchronization<B extends Constructor<Chain>>(Base: B): B {
  return class Synchronization extends Base {
    #askedAtMs = new Map<string, number>();
    #toldAtMs = new Map<string, number>();
    /** The peers that have not had their turn yet. Only one of them may be within reach, so chance must not pass it over for long. */
    #turns: string[] = [];
    /** The instance at which this node asked last. */
    #askedAt = -1;
    /** A peer that has moved on again during the pause. */
    #ahead: { readonly name: string; readonly of: number } | null = null;
    /** Until when each far peer counts as working on the same instances as this node. */
    #inStepUntilMs = new Map<string, number>();

    override start(): void {
      super.start();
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
      // Without another question this node could follow one instance behind for ever, and never vote.
      this.#ahead = { name, of: this.instanceNumber };
      this.out.setTimer("catch up", SYNC_PAUSE_MS + 1);
    }

    override peerIsBehind(name: string): void {
      super.peerIsBehind(name);
      // The peer would wait for a whole lease from now on, and so for longer than this node does.
      if (this.leaseView() === "unknown") return;
      if (this.#mayAgain(this.#toldAtMs, name)) this.sendSnapshot(name);
    }

    override receive(from: string, message: PeerMessage): void {
      if (!isPrematureSnapshot(message)) super.receive(from, message);
    }

    override timerFired(name: string): void {
      super.timerFired(name);
      if (name === "catch up" && this.#ahead?.of === this.instanceNumber) this.#ask(this.#ahead.name);
    }

    override syncIntervalElapsed(): void {
      super.syncIntervalElapsed();
      const { peers } = this;
      const left = this.#turns.filter((peer) => peers.includes(peer));
      this.#turns = left.length > 0 ? left : [...peers];
      const [peer] = this.#turns.splice(Math.floor(this.env.random() * this.#turns.length), 1);
      if (peer !== undefined && !this.#isInStep(peer)) this.#ask(peer);
    }

    /** A position would be old when it arrives at such a peer, which would send the whole state for nothing. */
    #isInStep(name: string): boolean {
      return this.env.now() < (this.#inStepUntilMs.get(name) ?? -Infinity) && this.leaseView() !== "unknown";
    }

    /** Tells the peer the position of this node. If the peer is ahead, it answers with a snapshot. */
    #ask(name: string): void {
      if (!this.#mayAgain(this.#askedAtMs, name)) return;
      this.#askedAt = this.instanceNumber;
      // A node that does not know the master needs a snapshot as well.
      const missing = this.leaseView() === "unknown" ? 1 : 0;
      this.out.send(name, { type: "sync", instanceNumber: Math.max(this.instanceNumber - missing, 0) });
    }

    #mayAgain(times: Map<string, number>, name: string): boolean {
      const nowMs = this.env.now();
      if (nowMs - (times.get(name) ?? -Infinity) < SYNC_PAUSE_MS) return false;
      times.set(name, nowMs);
      return true;
    }
  };
}
