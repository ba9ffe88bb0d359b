import { invariant } from "../../paxos/chain/invariant.ts";
import { Heap, type HeapNode } from "../../common/heap.ts";

/** The most extra time that the holder of one revision gets after outages. */
const MAX_GRACE_MS = 30_000;

interface Countdown {
  readonly id: string;
  readonly lifetimeMs: number;
  readonly byLifetime: HeapNode<string>;
  /** The heap's key may not include the grace for the latest outages yet. */
  readonly byDue: HeapNode<string>;
  readonly revision: number;
  /** When the lease ends, without any grace. */
  endMs: number;
  /** When this node first saw the revision, if it was already aged by then; otherwise -Infinity. */
  readonly foundAtMs: number;
  /** The number of outages before this node saw the revision. */
  readonly outages: number;
}

/** The deadlines of key leases, in service time. No operation takes time in proportion to their number. */
export class Countdowns {
  readonly #byId = new Map<string, Countdown>();
  readonly #byDue = new Heap<string>();
  readonly #byLifetime = new Heap<string>();
  /** One record for all outages so far, which a countdown consults when it seems due. */
  #grace = { outages: 0, fromMs: 0, untilMs: 0 };

  get size(): number {
    return this.#byId.size;
  }

  get shortestLifetimeMs(): number {
    return this.#byLifetime.top?.key ?? Infinity;
  }

  /** No lease is due before this time. */
  get nextDueMs(): number {
    return this.#byDue.top?.key ?? Infinity;
  }

  get next(): string | undefined {
    return this.#byDue.top?.item;
  }

  /** The iterator stays valid while countdowns change. */
  ids(): Iterable<string> {
    return this.#byId.keys();
  }

  /** Returns how much of a revision's lifetime has passed; 0 if it is not being timed. */
  ageOf(id: string, revision: number, nowMs: number): number {
    const countdown = this.#byId.get(id);
    return countdown?.revision === revision ? countdown.lifetimeMs - (countdown.endMs - nowMs) : 0;
  }

  /**
   * Starts timing a revision that is at least `ageMs` old. If it is being timed already, its end can only come closer.
   */
  start(id: string, revision: number, lifetimeMs: number, ageMs: number, nowMs: number): void {
    if (this.#byId.get(id)?.lifetimeMs !== lifetimeMs) this.stop(id);
    let countdown = this.#byId.get(id);
    if (countdown?.revision !== revision) {
      const byLifetime = countdown?.byLifetime ?? this.#byLifetime.add(id, lifetimeMs);
      const byDue = countdown?.byDue ?? this.#byDue.add(id, Infinity);
      const foundAtMs = ageMs > 0 ? nowMs : -Infinity;
      const { outages } = this.#grace;
      countdown = { id, lifetimeMs, byLifetime, byDue, revision, endMs: Infinity, foundAtMs, outages };
      this.#byId.set(id, countdown);
    }
    countdown.endMs = Math.min(countdown.endMs, nowMs + lifetimeMs - ageMs);
    this.#reorder(countdown);
  }

  stop(id: string): void {
    const countdown = this.#byId.get(id);
    if (countdown === undefined) return;
    this.#byId.delete(id);
    this.#byDue.remove(countdown.byDue);
    this.#byLifetime.remove(countdown.byLifetime);
    invariant((this.#byId.size === 0) === (this.#byDue.top === undefined), "every timed lease has one deadline");
  }

  /**
   * Gives holders as long to renew as an outage has lasted, because they have backed off, but at most a lifetime.
   * Recurring outages and restarts do not add up to more.
   */
  grantGrace(nowMs: number, outageMs: number): void {
    const untilMs = Math.max(this.#grace.untilMs, nowMs + Math.min(outageMs, MAX_GRACE_MS));
    this.#grace = { outages: this.#grace.outages + 1, fromMs: nowMs, untilMs };
  }

  /**
   * Adds the grace to the earliest deadlines until `nextDueMs` is exact. Returns false if that takes more steps than
   * `limit`.
   */
  settle(limit: number): boolean {
    for (let steps = 0; steps < limit; steps++) {
      const { next } = this;
      if (next === undefined || !this.#reorder(this.#byId.get(next)!)) return true;
    }
    return false;
  }

  /** Returns at most `limit` overdue leases. `next` comes first, if it is one of them. */
  overdue(nowMs: number, limit: number): [id: string, revision: number][] {
    const candidates = this.#byDue.upTo(nowMs, limit).map((id) => this.#byId.get(id)!);
    for (const countdown of candidates) this.#reorder(countdown);
    return candidates.filter(({ byDue }) => byDue.key <= nowMs).map(({ id, revision }) => [id, revision]);
  }

  /** Returns whether the deadline has changed. */
  #reorder(countdown: Countdown): boolean {
    const dueMs = this.#dueMsOf(countdown);
    // Not `>=`, which would fail if a clock returned NaN.
    invariant(!(dueMs < countdown.endMs), "a lease is never due before its lifetime has passed");
    if (dueMs === countdown.byDue.key) return false;
    this.#byDue.move(countdown.byDue, dueMs);
    return true;
  }

  #dueMsOf({ lifetimeMs, endMs, foundAtMs, outages }: Countdown): number {
    // A revision that is already aged when first seen means that this node was down, and the others may have been too.
    // More grace would let rolling restarts double every lease.
    let maxGraceMs = Math.min(lifetimeMs / 2, MAX_GRACE_MS);
    let untilMs = foundAtMs + maxGraceMs;
    const grace = this.#grace;
    if (outages < grace.outages) {
      const limitMs = Math.min(lifetimeMs, MAX_GRACE_MS);
      untilMs = Math.max(untilMs, Math.min(grace.untilMs, grace.fromMs + limitMs));
      maxGraceMs = limitMs;
    }
    return Math.max(endMs, Math.min(untilMs, endMs + maxGraceMs));
  }
}
