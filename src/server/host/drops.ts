import type { Timers } from "../../system/platform/timers.ts";

export const REPORT_INTERVAL_MS = 1000;

/** Counts dropped messages. Reports are limited to one per second, so that junk traffic cannot flood the log. */
export class Drops {
  #counts = new Map<string, number>();
  readonly #routine = new Set<string>();

  /** `report` is called with the counts by reason, and the reasons that are routine. */
  constructor(
    readonly report: (counts: ReadonlyMap<string, number>, routine: ReadonlySet<string>) => void,
    readonly timers: Pick<Timers, "set" | "cancel">,
  ) {}

  /** `reason` must not contain untrusted data, so that the number of counters stays bounded. */
  count(reason: string, isRoutine = false): void {
    if (isRoutine) this.#routine.add(reason);
    if (this.#counts.size === 0) this.timers.set("drops", REPORT_INTERVAL_MS, () => this.flush());
    this.#counts.set(reason, (this.#counts.get(reason) ?? 0) + 1);
  }

  flush(): void {
    this.timers.cancel("drops");
    if (this.#counts.size === 0) return;
    const counts = this.#counts;
    this.#counts = new Map();
    this.report(counts, this.#routine);
  }
}
