/** Answers up to this length, in UTF-16 units, are not charged: the limits on requests and watchers bound them. */
const FREE_UNITS = 1000;
/** The total length of the large answers that a node sends per window. */
export const WINDOW_UNITS = 4_000_000;
export const WINDOW_MS = 50;

/** Limits the rate of large answers. A short request can ask for a long one, which takes time and memory to encode. */
export class AnswerBudget {
  #units = 0;
  #untilMs = -Infinity;

  constructor(private readonly now: () => number) {}

  /** The length of the largest answer that may be sent now. */
  get allowance(): number {
    const nowMs = this.now();
    if (nowMs >= this.#untilMs) [this.#untilMs, this.#units] = [nowMs + WINDOW_MS, 0];
    return this.#units >= WINDOW_UNITS ? FREE_UNITS : Infinity;
  }

  /**
   * Deducts an answer of this length from the budget. Returns `false` if the budget is exhausted, so that it must not
   * be sent.
   */
  spend(units: number): boolean {
    if (units <= FREE_UNITS) return true;
    if (units > this.allowance) return false;
    this.#units += units;
    return true;
  }
}
