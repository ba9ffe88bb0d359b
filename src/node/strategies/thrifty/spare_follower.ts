import type { ReplicatedValue } from "../../replicated_value.ts";
import type { Effect, Input } from "../../ports.ts";
import type { PaxosMessage } from "../../../paxos/instance/messages.ts";
import type { ChainMessage } from "../../../protocol/messages.ts";
import type { Entry } from "../../../store/entry.ts";
import type { Constructor } from "../../../paxos/strategies/constructor.ts";
import { SLOW_LINK_MS } from "../../membership/round_trips.ts";

/** How long a follower wants every accept at once after it has had a client. */
const AFTER_CLIENT_MS = 1000;
/**
 * How long it does so after a gap in the accepts. The network may lose or reorder every burst, and each gap costs a
 * snapshot.
 */
const AFTER_GAP_MS = 10_000;

/**
 * The follower's half of `Thrifty`. Its votes tell the leader whether it may lag, which it may while it has no clients.
 */
export function SpareFollower<B extends Constructor<ReplicatedValue>>(Base: B): B {
  return class SpareFollower extends Base {
    readonly #load = new LoadDetector(this);
    #mayLagFromMs = -Infinity;
    /** Whether the latest vote had `mayLag`. */
    #mayLag = false;
    /** The number of votes with `mayLag` in the current batch of inputs. */
    #votes = 0;
    #earlyPrepare: readonly [from: string, prepare: ChainMessage] | null = null;

    override step(input: Input): void {
      if (input.kind === "request" && input.request.operation !== "status") this.#keepUpFor(AFTER_CLIENT_MS);
      super.step(input);
      if (this.#earlyPrepare !== null) this.#answerEarlyPrepare(...this.#earlyPrepare);
    }

    #keepUpFor(ms: number): void {
      this.#mayLagFromMs = Math.max(this.#mayLagFromMs, this.env.now() + ms);
    }

    override isCurrent(from: string, message: ChainMessage): boolean {
      if (message.type === "accept" && message.skipsPrepare && from !== this.name) {
        this.#load.countRound();
        if (this.execution.watchers.isWatched) this.#keepUpFor(AFTER_CLIENT_MS);
      }
      if (this.#mayLag && message.instanceNumber > this.instanceNumber) {
        if (message.type === "accept") this.#keepUpFor(AFTER_GAP_MS);
        if (message.type === "prepare") this.#earlyPrepare = [from, message];
      }
      return super.isCurrent(from, message);
    }

    /** A spare follower is behind when the leader dies. The successor should not have to repeat its prepare. */
    #answerEarlyPrepare(from: string, message: ChainMessage): void {
      if (message.instanceNumber > this.instanceNumber) return;
      this.#earlyPrepare = null;
      if (message.instanceNumber === this.instanceNumber) super.step({ kind: "message", from, message });
    }

    override addressed(message: PaxosMessage<Entry>): ChainMessage {
      const addressed = super.addressed(message);
      if (message.type !== "accepted") return addressed;
      // A follower that catches up after a master has died cannot tell when the lease ends, and waits for a whole
      // window.
      this.#mayLag = message.proposalId.node !== this.name && this.#load.isUnderLoad &&
        this.env.now() >= this.#mayLagFromMs && this.otherMaster === null;
      if (!this.#mayLag) return addressed;
      this.#votes++;
      return Object.assign(addressed, { mayLag: true });
    }

    /** Answers only the last accept of a burst. Its sender knows the earlier decisions. */
    override takeEffects(): Effect[] {
      const effects = super.takeEffects();
      const isBurst = this.#votes > 1;
      this.#votes = 0;
      if (!isBurst) return effects;
      const { instanceNumber, paxos: { acceptor: { acceptedId } } } = this;
      return effects.filter((effect) =>
        effect.kind !== "send" || effect.to !== acceptedId?.node || effect.message.type !== "accepted" ||
        effect.message.instanceNumber === instanceNumber
      );
    }
  };
}

/** Load begins with this many rounds, each within the shortest retransmission timeout of the last. */
const LOAD_ROUNDS = 16;

/** Detects a stream of accepts or polls that disks and processors limit, and not the network. */
export class LoadDetector {
  #rounds = 0;
  #untilMs = -Infinity;

  constructor(private readonly node: Pick<ReplicatedValue, "env" | "membership" | "settings" | "state">) {}

  countRound(): void {
    const nowMs = this.node.env.now();
    this.#rounds = nowMs < this.#untilMs ? this.#rounds + 1 : 1;
    this.#untilMs = nowMs + this.node.settings.retransmitMinMs;
  }

  get isUnderLoad(): boolean {
    const { node } = this;
    return this.#rounds >= LOAD_ROUNDS && node.env.now() < this.#untilMs &&
      node.membership.heartbeats.roundTrips.quorumMs < SLOW_LINK_MS;
  }
}
