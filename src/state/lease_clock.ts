import type { KeyLease } from "./steps.ts";

/** Says that all revisions up to this one existed when the clock showed this time. */
type Mark = readonly [revision: number, atMs: number];

/** The lease clock as plain data. */
export interface LeaseClockState {
  /** The time that nodes have counted so far, in milliseconds. */
  readonly nowMs: number;
  /** The earliest mark of each lease, in ascending order. */
  readonly marks: readonly Mark[];
}

const ZERO: LeaseClockState = { nowMs: 0, marks: [] };

/**
 * Replicates a lower bound on the age of each key lease, so that restarts do not reset it.
 *
 * A node that advances the clock adds the time since it saw the previous reading. These intervals do not overlap, so the clock never
 * runs ahead of true time, apart from drift. One small entry serves all leases.
 */
export class LeaseClock {
  #state = ZERO;

  get nowMs(): number {
    return this.#state.nowMs;
  }

  /** Returns how long ago a lease's revision was written, at least. */
  ageOf(revision: number): number {
    return this.nowMs - (this.#markOf(revision)?.[1] ?? this.nowMs);
  }

  /** Sets the clock in the instance that ends with this revision. */
  advance(nowMs: number, revision: number, leases: readonly KeyLease[]): void {
    if (nowMs <= this.nowMs) return;
    const marks: readonly Mark[] = [...this.#state.marks, [revision, nowMs]];
    this.#state = { nowMs, marks };
    const used = new Set(leases.map((lease) => this.#markOf(lease.revision)));
    this.#state = { nowMs, marks: marks.filter((mark) => used.has(mark)) };
  }

  #markOf(revision: number): Mark | undefined {
    const { marks } = this.#state;
    let [low, high] = [0, marks.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (marks[middle]![0] < revision) low = middle + 1;
      else high = middle;
    }
    return marks[low];
  }

  /** Returns `undefined` while the clock has never advanced. */
  save(): LeaseClockState | undefined {
    return this.#state === ZERO ? undefined : this.#state;
  }

  restore(state: LeaseClockState = ZERO): void {
    this.#state = state;
  }
}
