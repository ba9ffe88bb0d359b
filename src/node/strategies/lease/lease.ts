// What a node knows about the lease, measured by its own clock. The safety of the chain does not depend on it, but a
// master's local reads do. Nodes never compare clocks: each one measures the same duration, and the master starts
// first.
//
// The state consists of deadlines, so it also changes as time passes:
//
// - None: no lease is valid, and the node may vote for anyone.
// - Unknown, until `waitUntilMs`: the node may have missed a grant, and votes for nobody.
// - Held, until `known.untilMs`: it votes only for the holder.
// - Master, until `masterUntilMs`: the lease is held by this node, which may also act on it.
//
// Transitions:
//
// - To unknown: `begin` after a restart during a lease, or `skipped` after a snapshot. A master stays master if the
//   snapshot still names it, with a lease that is no shorter.
// - Unknown to held or none: `hear` adopts a peer's view. Without one, the wait runs out.
// - To held: `learn`. It leads to master instead if the lease is this node's, and `originate` preceded it in the same
//   instance.
// - Master to held, and held to none: the deadline passes. `age` brings the master's deadline closer after a suspend.
//   `LeaseExtension` and `LeaseTracking` postpone the deadlines through `restore`.
//
// Invariants, with their rules in docs/internals/safety.md:
//
// - The master counts from a time before any node could learn the lease (L1), and stops `LEASE_MARGIN` early (L4).
// - Being the holder does not make a node master. Without an `origin`, it cannot tell how old the lease is (L8).
// - No deadline survives a restart. Only a duration is saved, for which the node then abstains (L3).
import { invariant } from "../../../paxos/chain/invariant.ts";
import type { Holder } from "../../../store/entry.ts";
import { LeaseGuard } from "../../membership/lease_guard.ts";
import type { LeaseView } from "../../../protocol/messages.ts";

/** Everything that a node knows about the lease, as plain data. Times are in milliseconds on its own clock. */
export interface LeaseState {
  /** The last lease that this node has learned, and until when it votes only for the holder. */
  readonly known: { readonly holder: Holder; readonly untilMs: number } | null;
  /** Until when an unknown lease may be valid. */
  readonly waitUntilMs: number;
  /** The last instance in which this node proposed a lease for itself on its own initiative, and when it first did. */
  readonly origin: { readonly instanceNumber: number; readonly atMs: number } | null;
  /** Until when this node is master; -Infinity if it is not. */
  readonly masterUntilMs: number;
  /** When to renew the lease. */
  readonly renewFromMs: number;
}

/** The fraction of the lease by which a master steps down early, to tolerate 2.5 % drift on each clock. */
export const LEASE_MARGIN = 0.05;

/** The fraction of the lease after which it is renewed. The rest leaves time for retries. */
const RENEW_AFTER_SHARE = 1 / 3;

const NOTHING: LeaseState = {
  known: null,
  waitUntilMs: -Infinity,
  origin: null,
  masterUntilMs: -Infinity,
  renewFromMs: -Infinity,
};

/**
 * What one node knows about the lease.
 *
 * An instance grants the lease. The master measures it from its first proposal, and the others from when they learn the
 * decision, which is later. So the lease of the master ends first, and there are never two masters.
 *
 * Sources: Gray and Cheriton, *Leases*, SOSP 1989; Chandra, Griesemer and Redstone, *Paxos Made Live*, section 5.2.
 */
export class Lease extends LeaseGuard {
  #state: LeaseState = NOTHING;
  #storageId = "";
  /** The duration that the last lease in the chain stated. */
  #lastWindowMs: number | undefined;

  /** How long a node remains master after it first proposed the lease, in milliseconds. */
  get masterWindowMs(): number {
    return this.#durationOf(this.#state.known?.holder) * (1 - LEASE_MARGIN);
  }

  #durationOf(holder: Holder | undefined): number {
    return holder?.windowMs ?? this.windowMs;
  }

  /** Returns the holder of the lease, as far as this node knows. The master itself stops a little earlier. */
  override holder(nowMs: number): Holder | null {
    const { known } = this.#state;
    return known !== null && nowMs < known.untilMs ? known.holder : null;
  }

  /** Returns how much longer an unknown lease may be valid, in milliseconds. */
  override waitMs(nowMs: number): number {
    return Math.max(this.#state.waitUntilMs - nowMs, 0);
  }

  /** Returns the remaining time of the known lease, in milliseconds. */
  remainingMs(nowMs: number): number {
    const { known, masterUntilMs } = this.#state;
    const untilMs = masterUntilMs > nowMs ? masterUntilMs : known?.untilMs ?? nowMs;
    return Math.max(untilMs - nowMs, 0);
  }

  /** Returns whether this node is master. */
  isMaster(nowMs: number): boolean {
    return nowMs < this.#state.masterUntilMs;
  }

  /** Returns whether to renew the lease now. */
  isRenewalDue(nowMs: number): boolean {
    return nowMs >= this.#state.renewFromMs;
  }

  /** Returns the next time at which something changes; `null` if there is none. */
  nextChangeMs(nowMs: number): number | null {
    const { known, waitUntilMs, masterUntilMs, renewFromMs } = this.#state;
    const ahead = (ms = -Infinity) => ms > nowMs ? ms : Infinity;
    const nextMs = Math.min(ahead(known?.untilMs), ahead(waitUntilMs), ahead(masterUntilMs), ahead(renewFromMs));
    return nextMs === Infinity ? null : nextMs;
  }

  /**
   * Starts with this storage ID. `savedWindowMs` is the length of a lease that may be left from an earlier run; 0 if
   * there is none, so that the node can vote at once.
   */
  override begin(storageId: string, nowMs: number, savedWindowMs: number): void {
    super.begin(storageId, nowMs, savedWindowMs);
    this.#storageId = storageId;
    this.#state = NOTHING;
    if (savedWindowMs > 0) this.wait(nowMs, Math.max(savedWindowMs, this.windowMs, this.#lastWindowMs ?? 0));
  }

  /** Returns how long to wait after a restart. A lease that states its duration supersedes the saved one. */
  override windowToSave(nowMs: number): number {
    const windowMs = super.windowToSave(nowMs);
    return windowMs === 0 ? 0 : this.#lastWindowMs ?? windowMs;
  }

  /** Call this when the node proposes a lease for itself on its own initiative. */
  originate(instanceNumber: number, nowMs: number): void {
    if (this.#state.origin?.instanceNumber === instanceNumber) return;
    this.#state = { ...this.#state, origin: { instanceNumber, atMs: nowMs } };
  }

  /** Call this when another proposal has decided the instance. A lease in it may look the same, and be much older. */
  withdraw(): void {
    this.#state = { ...this.#state, origin: null };
  }

  /**
   * Call this when the host was suspended for this long, or may have been. The lease of this node, and one that it has
   * proposed, are then older than its clock says. Later ones are not.
   */
  age(byMs: number): void {
    const { origin, masterUntilMs, renewFromMs } = this.#state;
    this.#state = {
      ...this.#state,
      origin: origin && { ...origin, atMs: origin.atMs - byMs },
      masterUntilMs: masterUntilMs - byMs,
      renewFromMs: renewFromMs - byMs,
    };
  }

  /** Call this when an instance grants the lease. It replaces any earlier one. */
  learn(holder: Holder, instanceNumber: number, nowMs: number): void {
    const { origin } = this.#state;
    const durationMs = this.#durationOf(holder);
    const known = { holder, untilMs: nowMs + durationMs };
    this.#lastWindowMs = holder.windowMs;
    this.#state = { ...NOTHING, known, origin };
    if (holder.memory !== this.#storageId || !this.makesMaster(instanceNumber)) return;
    const sinceMs = this.masterSinceMs(nowMs);
    this.#state = {
      ...this.#state,
      masterUntilMs: sinceMs + this.masterWindowMs,
      renewFromMs: sinceMs + durationMs * RENEW_AFTER_SHARE,
    };
  }

  /**
   * Call this after catching up from a snapshot. Any skipped instance may have granted the lease. `view` is what the
   * peer knows, and `lastWindowMs` the duration of the last lease in the chain.
   */
  skipped(view: LeaseView, nowMs: number, lastWindowMs?: number): void {
    const { known, origin, masterUntilMs, renewFromMs } = this.#state;
    // No other lease can begin before this one ends. So a master that has only missed some instances remains master.
    const isStill = typeof view === "object" && view.memory === this.#storageId && this.isMaster(nowMs) &&
      this.#durationOf(view) >= this.#durationOf(known?.holder);
    this.#lastWindowMs = lastWindowMs;
    this.#state = { ...NOTHING, origin, ...(isStill && { masterUntilMs, renewFromMs }) };
    this.wait(nowMs, lastWindowMs ?? this.windowMs);
    this.adoptView(view, nowMs);
  }

  /** Adopts the lease view of a peer at the same instance, but only while this node's own view is unknown. */
  adoptView(view: LeaseView, nowMs: number): void {
    if (view === "unknown" || this.waitMs(nowMs) === 0) return;
    // A lease without a duration may date from before a restart with a shorter setting.
    const assumedMs = Math.max(this.windowMs, this.savedWindowMs);
    const known = view === "none" ? null : { holder: view, untilMs: nowMs + (view.windowMs ?? assumedMs) };
    this.#state = { ...this.#state, known, waitUntilMs: -Infinity };
  }

  /** Stops voting for this long, because an unknown lease may be valid. */
  protected wait(nowMs: number, forMs: number): void {
    this.#state = { ...this.#state, waitUntilMs: nowMs + forMs };
  }

  /**
   * Returns whether a lease makes this node master. It must have proposed that lease itself since it started. A lease
   * that it adopted may be old.
   */
  protected makesMaster(instanceNumber: number): boolean {
    return this.#state.origin?.instanceNumber === instanceNumber;
  }

  /** Returns when the lease of the master began: at its first proposal, not when it learned the decision. */
  protected masterSinceMs(_nowMs: number): number {
    invariant(this.#state.origin !== null, "a master counts its lease from its own proposal or ticket");
    return this.#state.origin.atMs;
  }

  /** Returns the state as plain data. */
  save(): LeaseState {
    return this.#state;
  }

  /** Restores what `save` returned. */
  restore(state: LeaseState): void {
    this.#state = state;
  }
}
