import type { ReplicatedValue } from "../../replicated_value.ts";
import { SLOW_LINK_MS } from "../../membership/round_trips.ts";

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
