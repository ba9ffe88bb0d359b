/** A histogram of durations with cumulative buckets, as in Prometheus. */
export class Histogram {
  /** For each bound, how many durations were at most that long. */
  readonly buckets: number[];
  count = 0;
  sumMs = 0;

  /** `boundsMs` are the buckets' upper bounds. Longer durations only count towards the total. */
  constructor(readonly boundsMs: readonly number[]) {
    this.buckets = boundsMs.map(() => 0);
  }

  add(durationMs: number): void {
    this.count++;
    this.sumMs += durationMs;
    for (let index = this.boundsMs.length - 1; durationMs <= this.boundsMs[index]!; index--) this.buckets[index]!++;
  }
}
