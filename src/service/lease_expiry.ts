import type { Entry } from "../state/entry.ts";
import type { StoredLease } from "../state/store.ts";
import type { ChainView } from "./chain_view.ts";

/** Lifetimes are stretched by this factor, which covers a holder's and a node's clock that each drift by 2.5 %. */
const DRIFT_ALLOWANCE = 1.06;

/** The most time that holders get to renew after an outage. A full lifetime would let short outages keep a long lease alive. */
const MAX_GRACE_MS = 30_000;

/** Keeps an entry within a datagram. */
const MAX_PER_ENTRY = 100;

/** Runtimes cannot set a timer for more than 24 days. */
const MAX_TIMER_MS = 3_600_000;

interface Countdown {
  readonly revision: number;
  readonly lifetimeMs: number;
  dueMs: number;
}

/**
 * Proposes the end of overdue key leases and lock delays.
 *
 * Each node times a lease on its monotonic clock, from when it first saw the lease's revision. The holder sent its
 * renewal before that, so the holder's time is up first. The proposal names the revision, so a later renewal defeats it.
 */
export class LeaseExpiry {
  #countdowns = new Map<string, Countdown>();
  #leases: readonly StoredLease[] | undefined;
  #nextDueMs = Infinity;

  /** `node` is the node that proposes the entries. */
  constructor(readonly node: ChainView) {}

  /** Starts timing new revisions. Call it whenever the replicated state has changed. */
  review(): void {
    const leases = this.node.state.store?.leases.list;
    if (leases === this.#leases) return;
    this.#leases = leases;
    const [earlier, nowMs] = [this.#countdowns, this.node.env.now()];
    this.#countdowns = new Map();
    for (const lease of leases ?? []) {
      const { id, revision } = lease;
      const known = earlier.get(id);
      const lifetimeMs = this.lifetimeOf(lease);
      if (lifetimeMs === Infinity) continue;
      this.#countdowns.set(
        id,
        known?.revision === revision ? known : { revision, lifetimeMs, dueMs: nowMs + lifetimeMs },
      );
    }
    this.schedule();
  }

  /** Returns how long after its last revision a lease is overdue. */
  protected lifetimeOf({ ttlMs, lockDelayMs, delayedKeys }: StoredLease): number {
    return DRIFT_ALLOWANCE * ((delayedKeys === undefined ? ttlMs : lockDelayMs) ?? Infinity);
  }

  /** Gives holders time to renew, which they could not do without a majority. */
  grantGrace(): void {
    const nowMs = this.node.env.now();
    for (const countdown of this.#countdowns.values()) {
      countdown.dueMs = Math.max(countdown.dueMs, nowMs + Math.min(countdown.lifetimeMs, MAX_GRACE_MS));
    }
    this.schedule();
  }

  /** Proposes what is overdue, or sets the `expiry` timer, which calls this again. */
  schedule(): void {
    const { node } = this;
    this.#nextDueMs = Infinity;
    for (const { dueMs } of this.#countdowns.values()) this.#nextDueMs = Math.min(this.#nextDueMs, dueMs);
    const waitMs = this.#nextDueMs - node.env.now();
    if (waitMs <= 0) node.offerSoon();
    else if (waitMs < Infinity) node.out.setTimer("expiry", Math.min(waitMs + 1, MAX_TIMER_MS));
  }

  /** Adds the overdue leases to an entry. */
  addTo(entry: Entry | null): Entry | null {
    const { env, quorumCheck } = this.node;
    if (this.#nextDueMs === Infinity || env.now() < this.#nextDueMs || !quorumCheck.hasQuorum) return entry;
    const overdue = [...this.#countdowns].filter(([, { dueMs }]) => dueMs <= env.now());
    return { ...entry, expired: overdue.slice(0, MAX_PER_ENTRY).map(([id, { revision }]) => [id, revision]) };
  }
}
