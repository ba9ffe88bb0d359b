import type { Entry } from "../state/entry.ts";
import type { StoredLease } from "../state/store.ts";
import type { ChainView } from "./chain_view.ts";

/** Lifetimes are stretched by this factor, which covers a holder's and a node's clock that each drift by 2.5 %. */
const DRIFT_ALLOWANCE = 1.06;

/** The most extra time that the holder of one revision gets after outages. */
const MAX_GRACE_MS = 30_000;

/** Keeps an entry within a datagram. */
const MAX_PER_ENTRY = 100;

/** How often the lease clock advances within the shortest lifetime, and the limits of that interval. */
const ADVANCES_PER_LIFETIME = 6;
const [MIN_INTERVAL_MS, MAX_INTERVAL_MS] = [250, 60_000];
/** On slow links, a shorter interval would make nodes duel, and ordinary decisions look like outages. */
const MIN_INTERVAL_ROUND_TRIPS = 16;

interface Countdown {
  readonly revision: number;
  readonly lifetimeMs: number;
  /** In service time, without the grace. */
  endMs: number;
  /** The holder may renew until then, unless that is more than `maxGraceMs` after the end. */
  graceUntilMs: number;
  maxGraceMs: number;
}

function dueMsOf({ endMs, graceUntilMs, maxGraceMs }: Countdown): number {
  return Math.max(endMs, Math.min(graceUntilMs, endMs + maxGraceMs));
}

/**
 * Proposes the end of overdue key leases and lock delays.
 *
 * Each node times a lease from when it first saw the lease's revision. The holder sent its renewal before that, so the holder's time is up
 * first. The proposal names the revision, so a later renewal defeats it.
 *
 * Nodes regularly add the time that has passed to the replicated lease clock, so a restart resets no lease. A working cluster therefore
 * never goes long without a decision. Such a gap is an outage, whatever its cause, and leases run on **service time**, which leaves it out.
 */
export class LeaseExpiry {
  #countdowns = new Map<string, Countdown>();
  #leases: readonly StoredLease[] | undefined;
  /** When this node last learned a decision, on its own clock and in service time. */
  #decided = { atMs: 0, serviceMs: 0 };
  /** The reading of the lease clock, and the service time from which this node may add to it. */
  #clock = { readingMs: 0, sinceMs: 0 };
  #nextDueMs = Infinity;
  #shortestMs = Infinity;
  #intervalMs = MAX_INTERVAL_MS;

  /** `node` is the node that proposes the entries. */
  constructor(readonly node: ChainView) {}

  /** The longest time between decisions that is no outage. */
  protected get maxGapMs(): number {
    return this.node.state.rules.hasLeaseClock ? 2 * this.#intervalMs : Infinity;
  }

  get #gapMs(): number {
    return this.node.env.now() - this.#decided.atMs;
  }

  get #serviceMs(): number {
    return this.#decided.serviceMs + Math.min(this.#gapMs, this.maxGapMs);
  }

  /** Starts timing new revisions. Call it whenever the replicated state has changed. */
  review(): void {
    const { env, heartbeats, state: { store, leaseClock } } = this.node;
    const leases = store?.leases.list;
    const isIdle = this.#countdowns.size === 0;
    if (leases === this.#leases && isIdle) return;
    const [gapMs, nowMs] = [this.#gapMs, this.#serviceMs];
    this.#decided = { atMs: env.now(), serviceMs: nowMs };
    const wasOutage = gapMs > this.maxGapMs;
    if (wasOutage) this.#grantGrace(gapMs);
    const hasAdvanced = leaseClock.nowMs !== this.#clock.readingMs;
    if (leases === this.#leases && !hasAdvanced && !wasOutage) return;
    if (hasAdvanced || isIdle) this.#clock = { readingMs: leaseClock.nowMs, sinceMs: nowMs };
    this.#leases = leases;
    this.#updateCountdowns(nowMs);
    const minMs = Math.max(MIN_INTERVAL_MS, MIN_INTERVAL_ROUND_TRIPS * heartbeats.roundTrips.quorumMs);
    this.#intervalMs = Math.min(Math.max(this.#shortestMs / ADVANCES_PER_LIFETIME, minMs), MAX_INTERVAL_MS);
    this.schedule();
  }

  #updateCountdowns(nowMs: number): void {
    const earlier = this.#countdowns;
    this.#countdowns = new Map();
    this.#shortestMs = Infinity;
    for (const lease of this.#leases ?? []) {
      const { id, revision } = lease;
      const lifetimeMs = this.lifetimeOf(lease);
      if (lifetimeMs === Infinity) continue;
      const known = earlier.get(id);
      const ageMs = this.recordedAgeOf(revision);
      // An age at first sight means that this node was away, and the others may have been too. More grace would let rolling restarts
      // double every lease.
      const graceMs = ageMs > 0 ? Math.min(lifetimeMs / 2, MAX_GRACE_MS) : 0;
      const countdown = known?.revision === revision
        ? known
        : { revision, lifetimeMs, endMs: Infinity, graceUntilMs: nowMs + graceMs, maxGraceMs: graceMs };
      countdown.endMs = Math.min(countdown.endMs, nowMs + lifetimeMs - ageMs);
      this.#countdowns.set(id, countdown);
      this.#shortestMs = Math.min(this.#shortestMs, lifetimeMs);
    }
  }

  /** Returns how long after its last revision a lease is overdue. */
  protected lifetimeOf({ ttlMs, lockDelayMs, delayedKeys }: StoredLease): number {
    return DRIFT_ALLOWANCE * ((delayedKeys === undefined ? ttlMs : lockDelayMs) ?? Infinity);
  }

  /** Returns how much of a revision's lifetime the chain knows to have passed. */
  protected recordedAgeOf(revision: number): number {
    return this.node.state.leaseClock.ageOf(revision);
  }

  /** Call this when a majority answers again. It shows an outage that is too short for a gap, or one before protocol version 4. */
  quorumAnswers(): void {
    this.#grantGrace(this.#gapMs);
    this.schedule();
  }

  /** Gives holders as long to renew as an outage has lasted, because they have backed off. */
  #grantGrace(outageMs: number): void {
    const nowMs = this.#serviceMs;
    for (const countdown of this.#countdowns.values()) {
      const limitMs = Math.min(countdown.lifetimeMs, MAX_GRACE_MS);
      countdown.graceUntilMs = Math.max(countdown.graceUntilMs, nowMs + Math.min(outageMs, limitMs));
      // The limit keeps recurring outages and restarts from adding up. Without the lease clock, the outage itself has counted.
      countdown.maxGraceMs = Math.max(countdown.maxGraceMs, this.node.state.rules.hasLeaseClock ? limitMs : Infinity);
    }
  }

  /** Proposes what is due, and sets the `expiry` timer, which calls this again. */
  schedule(): void {
    this.#nextDueMs = Infinity;
    if (this.#countdowns.size === 0) return;
    for (const countdown of this.#countdowns.values()) this.#nextDueMs = Math.min(this.#nextDueMs, dueMsOf(countdown));
    const waits = [this.#nextDueMs, this.#advanceAtMs(false)].map((atMs) => atMs - this.#serviceMs);
    if (waits.some((waitMs) => waitMs <= 0)) this.node.offerSoon();
    this.node.out.setTimer("expiry", Math.min(MAX_INTERVAL_MS, ...waits.filter((waitMs) => waitMs > 0)) + 1);
  }

  /** Returns when to advance the lease clock. An entry that is proposed anyway does it early, and members take turns to avoid a duel. */
  #advanceAtMs(hasEntry: boolean): number {
    const { name, state: { rules, members: { names } } } = this.node;
    const intervals = hasEntry ? 1 / 2 : 1 + Math.max(names.indexOf(name), 0) / (2 * names.length);
    return rules.hasLeaseClock ? this.#clock.sinceMs + intervals * this.#intervalMs : Infinity;
  }

  /** Adds the overdue leases and the new reading of the lease clock to an entry. */
  addTo(entry: Entry | null): Entry | null {
    if (this.#countdowns.size === 0) return entry;
    const [nowMs, isOutage] = [this.#serviceMs, this.#gapMs > this.maxGapMs];
    // After an outage, the first decision grants the grace.
    if (nowMs >= this.#nextDueMs && !isOutage && this.node.quorumCheck.hasQuorum) {
      const overdue = [...this.#countdowns].filter(([, countdown]) => dueMsOf(countdown) <= nowMs);
      entry = { ...entry, expired: overdue.slice(0, MAX_PER_ENTRY).map(([id, { revision }]) => [id, revision]) };
    }
    if (nowMs < this.#advanceAtMs(entry !== null)) return entry;
    const untilMs = isOutage ? this.#decided.serviceMs + 1 : nowMs;
    return { ...entry, leaseClockMs: this.#clock.readingMs + Math.floor(untilMs - this.#clock.sinceMs) };
  }
}
