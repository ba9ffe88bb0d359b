import type { SystemTimers } from "../../platform/timers.ts";

/** How many lines may be printed at once after a calm time. */
export const BURST_LINES = 500;
/** How many lines are added to the budget in each period. */
export const PERIOD_LINES = 40;
/** A line counts once for each so many characters. */
const LINE_LENGTH = 400;
const PERIOD_MS = 1000;
/** After so many lines a file gets the long period, so that it grows by less than a megabyte per day. */
export const FILE_LINES = 25_000;
const LONG_PERIOD_MS = 3_600_000;

/** Limits one kind of lines to what a person can follow, and counts the others. */
export class LogBudget {
  #leftLines = BURST_LINES;
  #printedLines = 0;
  #omitted = 0;
  #timer: unknown = null;

  /** `tell` gets the number of omitted lines. `isKept` says whether the output may go to a disk. */
  constructor(readonly tell: (omitted: number) => void, readonly isKept: boolean, readonly timers: SystemTimers) {}

  /** Returns whether to print a line, and otherwise counts it. */
  allows(): boolean {
    if (this.#leftLines <= 0) this.#omitted++;
    return this.#leftLines > 0;
  }

  /** A line of this length was printed. */
  spend(length: number): void {
    const lines = Math.ceil(length / LINE_LENGTH);
    this.#leftLines -= lines;
    this.#printedLines += lines;
    if (this.#timer === null) this.#refillLater();
  }

  /** Tells what was omitted so far, and stops the timer. */
  flush(): void {
    if (this.#timer !== null) this.timers.clear(this.#timer);
    this.#timer = null;
    if (this.#omitted > 0) this.tell(this.#omitted);
    this.#omitted = 0;
  }

  #refillLater(): void {
    this.#timer = this.timers.set(() => {
      this.flush();
      this.#leftLines = Math.min(this.#leftLines + PERIOD_LINES, BURST_LINES);
      if (this.#leftLines < BURST_LINES) this.#refillLater();
    }, this.isKept && this.#printedLines >= FILE_LINES ? LONG_PERIOD_MS : PERIOD_MS);
  }
}
