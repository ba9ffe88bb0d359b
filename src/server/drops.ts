import type { Timers } from "../platform/timers.ts";

/** How often to report the counts, in milliseconds. */
export const REPORT_INTERVAL_MS = 1000;

/** Counts discarded messages. It reports at most once per second, so that nobody can fill the disk with log lines. */
export class Drops {
  #counts = new Map<string, number>();

  /** `report` is called with the counts by reason. */
  constructor(
    readonly report: (counts: ReadonlyMap<string, number>) => void,
    readonly timers: Pick<Timers, "set" | "cancel">,
  ) {}

  /** Counts one. Reasons must not contain data from outside, so that there are only a few. */
  count(reason: string): void {
    if (this.#counts.size === 0) this.timers.set("drops", REPORT_INTERVAL_MS, () => this.flush());
    this.#counts.set(reason, (this.#counts.get(reason) ?? 0) + 1);
  }

  /** Reports and resets the counts. */
  flush(): void {
    this.timers.cancel("drops");
    if (this.#counts.size === 0) return;
    const counts = this.#counts;
    this.#counts = new Map();
    this.report(counts);
  }
}
