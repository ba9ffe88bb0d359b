import { CLAIM_MS, MAX_CLAIM_MS } from "../../machine/actions/worker_protocol.ts";

/** A shorter interval between two looks at the claims shows no block. */
export const BLOCK_MS = 1500;
/** How long the worker must be busy without a block before it asks for ordinary claims again. */
const FORGET_MS = 600_000;
/** Each idle period counts up to this much, so that a worker with short jobs forgets after a hundred of them. */
const IDLE_CREDIT_MS = FORGET_MS / 100;

/**
 * Learns how long handlers block the process, which can renew nothing meanwhile, and sizes the claims to outlast that.
 */
export class BlockMeter {
  #checkedAtMs = -Infinity;
  #longestMs = 0;
  #quietMs = 0;

  /** The time since the last `check` or `restart`. */
  get elapsedMs(): number {
    return performance.now() - this.#checkedAtMs;
  }

  /** Call this when the worker stops being idle. */
  restart(): void {
    this.#quietMs += Math.min(this.elapsedMs, IDLE_CREDIT_MS);
    this.#checkedAtMs = performance.now();
  }

  /** Call this from a frequent timer while the worker has claims. Returns how long it was blocked, or 0. */
  check(): number {
    const { elapsedMs } = this;
    const blockedMs = elapsedMs < BLOCK_MS ? 0 : elapsedMs;
    this.#quietMs = blockedMs > 0 ? 0 : this.#quietMs + elapsedMs;
    this.#longestMs = this.#quietMs >= FORGET_MS ? 0 : Math.max(this.#longestMs, blockedMs);
    this.#checkedAtMs = performance.now();
    return blockedMs;
  }

  /** All handlers may resume in one turn of the event loop, and then compute one after the other. */
  claimMsFor(handlers: number): number {
    return Math.min(Math.ceil(CLAIM_MS + handlers * this.#longestMs), MAX_CLAIM_MS);
  }
}
