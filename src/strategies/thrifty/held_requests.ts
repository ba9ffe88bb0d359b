import type { Effect } from "../../node/ports.ts";

export type Send = Extract<Effect, { kind: "send" }>;

/** What may be held for one peer. It arrives as a burst, which must fit in the peer's receive buffer. */
const [MAX_COUNT, MAX_BYTES] = [24, 64_000];

/** The accepts and polls that one peer has not been sent yet, oldest first. */
export class HeldRequests {
  sends: Send[] = [];
  /** Whether the peer's latest vote has allowed accepts to be held. */
  mayLag = false;
  #bytes = 0;
  #releasedAtMs = -Infinity;

  /** Returns false, and holds nothing, if a limit is reached or the peer has been sent nothing since `sinceMs`. */
  hold(send: Send, bytes: number, sinceMs: number): boolean {
    if (this.sends.length >= MAX_COUNT || this.#bytes + bytes > MAX_BYTES || this.#releasedAtMs < sinceMs) return false;
    this.sends.push(send);
    this.#bytes += bytes;
    return true;
  }

  releaseInto(effects: Effect[], nowMs: number): void {
    if (this.sends.length > 0) effects.push(...this.sends.splice(0));
    this.#bytes = 0;
    this.#releasedAtMs = nowMs;
  }
}
