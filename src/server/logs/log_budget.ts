import type { SystemTimers } from "../../system/platform/timers.ts";
import type { NodeEvent } from "../host/log.ts";

/** Capacity of the token bucket. */
export const BURST_LINES = 500;
/** Refill per period. */
export const PERIOD_LINES = 40;
/** A long line costs one token per this many characters. */
const LINE_LENGTH = 400;
const PERIOD_MS = 1000;
/**
 * After this many lines, persistent output switches to the long period, which limits growth to under a megabyte per
 * day.
 */
export const FILE_LINES = 25_000;
const LONG_PERIOD_MS = 3_600_000;

/** A token bucket that limits one kind of log line to a readable rate and counts the omitted lines. */
export class LogBudget {
  #tokens = BURST_LINES;
  #printedLines = 0;
  #omitted = 0;
  #timer: unknown = null;

  /** `isPersistent` says whether the output may be written to disk. */
  constructor(
    readonly reportOmitted: (omitted: number) => void,
    readonly isPersistent: boolean,
    readonly timers: SystemTimers,
  ) {}

  /** Returns whether a line may be printed. If not, counts it as omitted. */
  allows(): boolean {
    if (this.#tokens <= 0) this.#omitted++;
    return this.#tokens > 0;
  }

  /** Charges for a printed line of `length` characters. */
  spend(length: number): void {
    const lines = Math.ceil(length / LINE_LENGTH);
    this.#tokens -= lines;
    this.#printedLines += lines;
    if (this.#timer === null) this.#refillLater();
  }

  /** Reports the omitted lines and stops the refill timer. */
  flush(): void {
    if (this.#timer !== null) this.timers.clear(this.#timer);
    this.#timer = null;
    if (this.#omitted > 0) this.reportOmitted(this.#omitted);
    this.#omitted = 0;
  }

  #refillLater(): void {
    this.#timer = this.timers.set(() => {
      this.flush();
      this.#tokens = Math.min(this.#tokens + PERIOD_LINES, BURST_LINES);
      if (this.#tokens < BURST_LINES) this.#refillLater();
    }, this.isPersistent && this.#printedLines >= FILE_LINES ? LONG_PERIOD_MS : PERIOD_MS);
  }
}

/** A transfer that ends sooner is not worth a line. */
const SILENT_MS = 1000;
const MIN_PAUSE_MS = 2000;
/** The pause grows with the transfer's age, so that one that never ends cannot fill a disk. */
const PAUSE_PER_AGE = 0.25;

/** Thins out the progress of a transfer, which the node reports after every slice. */
export class TransferFilter {
  #current: { readonly beganMs: number; dueMs: number; isShown: boolean } | null = null;

  constructor(private readonly now: () => number) {}

  /** Returns whether to print a `receiving` event, or whether a `caught_up` event ends progress that was printed. */
  shows({ kind }: NodeEvent): boolean {
    if (kind !== "receiving") {
      const isShown = this.#current?.isShown ?? false;
      if (kind === "caught_up" || kind === "chosen") this.#current = null;
      return isShown && kind === "caught_up";
    }
    const nowMs = this.now();
    const current = this.#current ??= { beganMs: nowMs, dueMs: nowMs + SILENT_MS, isShown: false };
    if (nowMs < current.dueMs) return false;
    current.dueMs = nowMs + Math.max(MIN_PAUSE_MS, PAUSE_PER_AGE * (nowMs - current.beganMs));
    return current.isShown = true;
  }
}
