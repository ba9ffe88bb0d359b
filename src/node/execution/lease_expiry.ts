// Replicas cannot end a key lease by their own clocks, or they would differ. They only time it, and a chosen entry ends
// it.
//
// Each node times a lease from when it first saw the lease's revision. The holder sent its renewal before that, so the
// holder's time is up first. The proposal names the revision, so a later renewal defeats it.
//
// Nodes regularly add the time that has passed to the replicated lease clock, so a restart resets no lease. A working
// cluster therefore never goes long without a decision. Such a gap is an outage, whatever its cause, and leases run on
// **service time**, which leaves it out. An outage thus ages a lease by at most two intervals of the lease clock.
// Afterwards the holder has at least as long as the outage lasted, half the lifetime or 30 seconds, whichever is least.
// A lease still ends if there is a quorum and some node stays up for two intervals.
//
// States:
// - Idle: no lease has a countdown, and nothing is proposed.
// - Timing: `review` follows the history, and restarts the countdown of each lease that has changed.
// - Scanning (`#scan`), besides timing: the history has a gap, or the lease clock has run ahead of this node. All
//   leases are visited, `MAX_PER_STEP` at a time.
// - Outage: nothing was decided for `maxGapMs`. Service time stands
//   still, and no expiry is proposed. The next decision grants the grace, and timing goes on.
//
// Invariants (C6 and C7 in safety.md):
// - A countdown may end late, but never early.
// - Service time never runs faster than this node's clock.
import type { TimerName } from "../outbox.ts";
import { isKeyChange } from "../../store/rows/changes.ts";
import type { EntryDraft } from "../../store/entry.ts";
import type { History } from "../../store/rows/history.ts";
import type { StoredLease } from "../../store/store.ts";
import { isInstanceFull } from "../../store/apply.ts";
import type { ServingNode } from "./serving_node.ts";
import { Countdowns } from "./countdowns.ts";

/** Lifetimes are stretched by this factor, which covers a holder's and a node's clock that each drift by 2.5 %. */
const DRIFT_ALLOWANCE = 1.06;

/** Maximum number of expiries per entry, which keeps it within a datagram. */
const MAX_PER_ENTRY = 100;

/** Maximum number of unchanged leases to visit in one step. The others wait, because a late countdown is safe. */
const MAX_PER_STEP = 1000;

/** How often the lease clock advances within the shortest lifetime. */
const ADVANCES_PER_LIFETIME = 6;
/** The shortest interval of the lease clock. Each advance needs a decision. */
const MIN_INTERVAL_MS = 250;
/** The longest interval of the lease clock. */
const MAX_INTERVAL_MS = 60_000;
/** On slow links, a shorter interval would make nodes duel, and ordinary decisions look like outages. */
const MIN_INTERVAL_ROUND_TRIPS = 16;
/** A gap of more than this many intervals between decisions is an outage. Every member has had its turn by then. */
const OUTAGE_INTERVALS = 2;
/** After this share of an interval, an entry that is proposed anyway advances the lease clock. */
const EARLY_SHARE = 1 / 2;
/** The share of an interval over which the members' turns to advance the lease clock are spread. */
const TURNS_SHARE = 1 / 2;

/** Proposes the end of overdue key leases and lock delays. */
export class LeaseExpiry {
  readonly #countdowns = new Countdowns();
  /** The history that the countdowns follow, and the first instance whose changes they lack. */
  #history: History | undefined;
  #unseen = 0;
  /** The IDs that a visit to all leases has not reached yet. */
  #scan: Iterator<string> | null = null;
  /** Whether updates have filled the last instance, and left no space for an overdue lease. */
  #isExpiryStarved = false;
  /** When this node last learned a decision, on its own clock and in service time. */
  #decided = { atMs: 0, serviceMs: 0 };
  /** The reading of the lease clock, and the service time from which this node may add to it. */
  #clock = { readingMs: 0, sinceMs: 0 };
  #intervalMs = MAX_INTERVAL_MS;

  constructor(readonly node: ServingNode) {}

  /** The longest time between decisions that is no outage. */
  protected get maxGapMs(): number {
    return OUTAGE_INTERVALS * this.#intervalMs;
  }

  get #gapMs(): number {
    return this.node.env.now() - this.#decided.atMs;
  }

  get #serviceMs(): number {
    return this.#decided.serviceMs + Math.min(this.#gapMs, this.maxGapMs);
  }

  /** Starts timing new revisions. Call it whenever the replicated state has changed. */
  review(): void {
    const { env, state: { store, leaseClock } } = this.node;
    const countdowns = this.#countdowns;
    const changed = this.#takeChangedIds();
    const hasChanged = changed === null || changed.length > 0;
    const isIdle = countdowns.size === 0 && this.#scan === null;
    if (!hasChanged && isIdle) return;
    const gapMs = this.#gapMs;
    const nowMs = this.#serviceMs;
    this.#decided = { atMs: env.now(), serviceMs: nowMs };
    const wasOutage = gapMs > this.maxGapMs;
    if (wasOutage) this.#grantGrace(gapMs);
    this.#isExpiryStarved = isInstanceFull(store) && countdowns.nextDueMs <= nowMs &&
      !changed?.includes(countdowns.next!);
    const advanceMs = leaseClock.nowMs - this.#clock.readingMs;
    if (!hasChanged && advanceMs === 0 && !wasOutage) return;
    // The others have counted time that this node has missed, so unchanged leases are older than it thinks.
    const isBehind = advanceMs > nowMs - this.#clock.sinceMs + this.#intervalMs;
    if (changed === null || isBehind) this.#scan = this.#allIds();
    if (advanceMs !== 0 || isIdle) this.#clock = { readingMs: leaseClock.nowMs, sinceMs: nowMs };
    for (const id of changed ?? []) this.#updateCountdown(id, nowMs);
    this.#continueScan();
    this.#intervalMs = this.#suitableIntervalMs;
    this.#setTimer();
  }

  /** Returns the IDs of the leases that have changed since the last call; `null` if the history does not tell. */
  #takeChangedIds(): string[] | null {
    const { instanceNumber, state: { store } } = this.node;
    const earlier = this.#history;
    const since = this.#unseen;
    const history = store.history;
    [this.#history, this.#unseen] = [history, instanceNumber];
    if (store.leases.size === 0 && this.#countdowns.size === 0) return [];
    if (history !== earlier || since < history.from(instanceNumber)) return null;
    const ids: string[] = [];
    for (const [[, changes]] of history.since(since)) {
      for (const change of changes) if (!isKeyChange(change)) ids.push(typeof change === "string" ? change : change.id);
    }
    return ids;
  }

  *#allIds(): Iterator<string> {
    const leases = () => this.node.state.store.leases;
    // The table may change between steps, so it is read in pages.
    for (let from: string | undefined = ""; from !== undefined;) {
      const page: string[] = [];
      for (const { id } of leases().from(from)) if (page.push(id) > MAX_PER_STEP) break;
      from = page[MAX_PER_STEP];
      yield* page.slice(0, MAX_PER_STEP);
    }
    // Also visit the leases that have countdowns, because some may have ended without this node seeing it.
    yield* this.#countdowns.ids();
  }

  #continueScan(): void {
    const nowMs = this.#serviceMs;
    for (let steps = 0; this.#scan !== null && steps < MAX_PER_STEP; steps++) {
      const { done, value: id } = this.#scan.next();
      if (done) this.#scan = null;
      else this.#updateCountdown(id, nowMs);
    }
  }

  #updateCountdown(id: string, nowMs: number): void {
    const lease = this.node.state.store.leases.get(id);
    const lifetimeMs = lease === undefined ? Infinity : this.lifetimeOf(lease);
    if (lease === undefined || lifetimeMs === Infinity) this.#countdowns.stop(id);
    else this.#countdowns.start(id, lease.revision, lifetimeMs, this.recordedAgeOf(lease.revision), nowMs);
  }

  get #suitableIntervalMs(): number {
    const minMs = Math.max(
      MIN_INTERVAL_MS,
      MIN_INTERVAL_ROUND_TRIPS * this.node.membership.heartbeats.roundTrips.quorumMs,
    );
    return Math.min(Math.max(this.#countdowns.shortestLifetimeMs / ADVANCES_PER_LIFETIME, minMs), MAX_INTERVAL_MS);
  }

  /** Returns how long after its last revision a lease is overdue. */
  protected lifetimeOf({ ttlMs, lockDelayMs, delayedKeys }: StoredLease): number {
    return DRIFT_ALLOWANCE * ((delayedKeys === undefined ? ttlMs : lockDelayMs) ?? Infinity);
  }

  /** Returns how much of a revision's lifetime the chain knows to have passed. */
  protected recordedAgeOf(revision: number): number {
    return this.node.state.leaseClock.ageOf(revision);
  }

  /**
   * Estimates what is left of a lease's TTL. The drift allowance and any grace are margins, which a holder must not
   * plan with. After a restart only the recorded age is known, so the estimate can be too high by two intervals and an
   * eighth of the age.
   */
  remainingMsOf({ id, revision, ttlMs }: StoredLease): number | undefined {
    if (ttlMs === undefined) return undefined;
    const ageMs = Math.max(this.#countdowns.ageOf(id, revision, this.#serviceMs), this.recordedAgeOf(revision));
    return Math.max(Math.round(ttlMs - ageMs), 0);
  }

  /** Call this when a majority answers again. It shows an outage that is too short for a gap. */
  quorumAnswers(): void {
    this.#grantGrace(this.#gapMs);
    this.schedule();
  }

  #grantGrace(outageMs: number): void {
    this.#countdowns.grantGrace(this.#serviceMs, outageMs);
  }

  /** Proposes what is due, and sets the `expiry` timer, which calls this again. */
  schedule(): void {
    if (this.#scan !== null) {
      this.#continueScan();
      // Between decisions, a longer interval would make service time jump ahead.
      this.#intervalMs = Math.min(this.#intervalMs, this.#suitableIntervalMs);
    }
    this.#setTimer();
  }

  #setTimer(): void {
    const isDone = this.#countdowns.settle(MAX_PER_STEP) && this.#scan === null;
    if (this.#countdowns.size === 0 && isDone) return;
    const waits = [this.#countdowns.nextDueMs, this.#advanceAtMs(false)].map((atMs) => atMs - this.#serviceMs);
    if (waits.some((waitMs) => waitMs <= 0)) this.node.offerSoon();
    const delayMs = Math.min(isDone ? MAX_INTERVAL_MS : 0, ...waits.filter((waitMs) => waitMs > 0));
    this.node.out.setTimer("expiry" satisfies TimerName, delayMs + 1);
  }

  /**
   * Returns when to advance the lease clock. An entry that is proposed anyway does it early, and members take turns to
   * avoid a duel.
   */
  #advanceAtMs(hasEntry: boolean): number {
    const { name, state: { members: { names } } } = this.node;
    const intervals = hasEntry ? EARLY_SHARE : 1 + TURNS_SHARE * Math.max(names.indexOf(name), 0) / names.length;
    return this.#clock.sinceMs + intervals * this.#intervalMs;
  }

  /** Adds the overdue leases and the new reading of the lease clock to an entry. */
  addTo(entry: EntryDraft | null): EntryDraft | null {
    if (this.#countdowns.size === 0) return entry;
    const nowMs = this.#serviceMs;
    const isOutage = this.#gapMs > this.maxGapMs;
    // After an outage, the first decision grants the grace.
    if (nowMs >= this.#countdowns.nextDueMs && !isOutage && this.node.membership.quorumCheck.hasQuorum) {
      const expired = this.#countdowns.overdue(nowMs, MAX_PER_ENTRY);
      // Updates are applied first. Large ones take turns with expiries, and stay pending meanwhile.
      if (expired.length > 0) entry = { ...entry, expired, ...(this.#isExpiryStarved && { updates: [] }) };
    }
    if (nowMs < this.#advanceAtMs(entry !== null)) return entry;
    const untilMs = isOutage ? this.#decided.serviceMs + 1 : nowMs;
    return { ...entry, leaseClockMs: this.#clock.readingMs + Math.floor(untilMs - this.#clock.sinceMs) };
  }
}
