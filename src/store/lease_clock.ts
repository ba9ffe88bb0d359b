import { partitionPoint } from "../common/key_order.ts";
import type { KeyLease } from "./steps.ts";
import type { Table } from "./rows/table.ts";

/** Says that all revisions up to this one existed when the clock showed this time. */
type Mark = readonly [revision: number, atMs: number];

export interface LeaseClockState {
  /** The time that nodes have counted so far, in milliseconds. */
  readonly nowMs: number;
  /**
   * In ascending order. A lease is as old as the first mark at or after its revision, so dropping a mark is always
   * safe.
   */
  readonly marks: readonly Mark[];
}

const ZERO: LeaseClockState = { nowMs: 0, marks: [] };

/**
 * Dropping marks takes at most this share from the age of a lease. Their number then grows only with the logarithm of
 * time.
 */
const MAX_LOST_SHARE = 1 / 8;

/** With at most this many leases, it is cheap to find the marks that none of them uses. */
const MAX_SCANNED_LEASES = 256;

/**
 * Replicates a lower bound on the age of each key lease, so that restarts do not reset it.
 *
 * A node that advances the clock adds the time since it saw the previous reading. These intervals do not overlap, so
 * the clock never runs ahead of true time, apart from drift. One small entry serves all leases.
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
  advance(nowMs: number, revision: number, leases: Pick<Table<KeyLease>, "size" | "list">): void {
    if (nowMs <= this.nowMs) return;
    const marks = thinned([...this.#state.marks, [revision, nowMs]], nowMs);
    this.#state = { nowMs, marks };
    if (leases.size > MAX_SCANNED_LEASES) return;
    const used = new Set(leases.list.map((lease) => this.#markOf(lease.revision)));
    this.#state = { nowMs, marks: marks.filter((mark) => used.has(mark)) };
  }

  /** Call this once no lease is left, because the clock then stops advancing. */
  dropMarks(): void {
    if (this.#state.marks.length > 0) this.#state = { nowMs: this.nowMs, marks: [] };
  }

  #markOf(revision: number): Mark | undefined {
    const { marks } = this.#state;
    return marks[partitionPoint(marks, (mark) => mark[0] < revision)];
  }

  /** Returns `undefined` while the clock has never advanced. */
  save(): LeaseClockState | undefined {
    return this.#state === ZERO ? undefined : this.#state;
  }

  restore(state: LeaseClockState = ZERO): void {
    this.#state = state;
  }
}

/** Drops each mark whose neighbours are close together for their age. */
function thinned(marks: readonly Mark[], nowMs: number): Mark[] {
  const kept: Mark[] = [];
  for (const [index, mark] of marks.entries()) {
    const older = kept.at(-1);
    const newer = marks[index + 1];
    if (!older || !newer || newer[1] - older[1] > MAX_LOST_SHARE * (nowMs - older[1])) kept.push(mark);
  }
  return kept;
}
