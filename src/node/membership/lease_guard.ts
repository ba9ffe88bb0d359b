import type { Holder } from "../../store/entry.ts";
import type { LeaseView } from "../../protocol/messages.ts";

/**
 * Restricts voting while a lease may be valid. This base class only waits out a lease left from an earlier run with a
 * master.
 */
export class LeaseGuard {
  /**
   * The length of a lease that may be left from an earlier run, in milliseconds; 0 if there is none. It comes from the
   * state file.
   */
  savedWindowMs = 0;
  #beganAtMs: number | null = null;

  /** `windowMs` is the length of a lease; 0 on a node without leases. */
  constructor(readonly windowMs: number = 0) {}

  /** Starts the wait for a lease from before the restart. */
  begin(_storageId: string, nowMs: number, savedWindowMs: number): void {
    this.savedWindowMs = savedWindowMs;
    this.#beganAtMs = nowMs;
  }

  /** Returns the holder of the lease, as far as this node knows. */
  holder(_nowMs: number): Holder | null {
    return null;
  }

  /** Returns how much longer an unknown lease may be valid, in milliseconds. */
  waitMs(nowMs: number): number {
    return Math.max((this.#beganAtMs ?? nowMs) + this.savedWindowMs - nowMs, 0);
  }

  /** Returns the lease information to send to peers. */
  view(nowMs: number): LeaseView {
    return this.holder(nowMs) ?? (this.waitMs(nowMs) > 0 ? "unknown" : "none");
  }

  /**
   * Returns whether this node may vote for the named one. Comparing names is enough: a new storage ID under the
   * holder's name is admitted either after the lease has expired, or by the holder, which then steps down immediately.
   */
  allowsVoteFor(name: string, nowMs: number): boolean {
    const holder = this.holder(nowMs);
    return (holder === null || holder.node === name) && this.waitMs(nowMs) === 0;
  }

  /** Returns what to save: after a restart, the node must wait as long as any lease that it knows now may be valid. */
  windowToSave(nowMs: number): number {
    const mayStand = this.#beganAtMs === null ? this.savedWindowMs > 0 : this.view(nowMs) !== "none";
    return mayStand ? Math.max(this.windowMs, this.savedWindowMs) : 0;
  }
}
