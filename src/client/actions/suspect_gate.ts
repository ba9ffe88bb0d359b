import { RETRY_MS } from "./claim_keeper.ts";

/**
 * The gate of the worker that is claiming or running a suspect. A crash ends all workers of a process, so they share
 * it.
 */
let owner: SuspectGate | null = null;

/** Lets a process run one suspect at a time, so that an action which crashes it cannot make another one fail. */
export class SuspectGate {
  #nextTryAtMs = -Infinity;

  /** Returns whether the worker's next claim may take a suspect. If so, call `leave` once it has none. */
  tryEnter(): boolean {
    if (owner !== null || performance.now() < this.#nextTryAtMs) return false;
    owner = this;
    return true;
  }

  leave(hasTakenSuspect: boolean): void {
    if (owner === this) owner = null;
    // Without a pause, a busy worker would always have a claim under way, and keep the other workers out.
    if (!hasTakenSuspect) this.#nextTryAtMs = performance.now() + RETRY_MS;
  }
}
