/** How a clock differs from true time. */
export interface Clock {
  /** The speed relative to true time. */
  readonly rate: number;
  /** The reading at time 0, in milliseconds. */
  readonly offsetMs: number;
}

/** The monotonic clock and the wall clock of a simulated host. */
export class HostClocks {
  /** The reading and the time when the clock last changed its speed. */
  #clock: Clock & { readonly sinceMs: number };
  #wallAheadMs = 0;
  /** When the host was suspended; `null` if it is awake. */
  #asleepFromMs: number | null = null;

  constructor(clock: Clock, private readonly trueNow: () => number) {
    this.#clock = { ...clock, sinceMs: 0 };
  }

  get rate(): number {
    return this.#clock.rate;
  }

  get monotonicMs(): number {
    const { offsetMs, rate, sinceMs } = this.#clock;
    return offsetMs + rate * (this.trueNow() - this.#asleepMs - sinceMs);
  }

  get wallMs(): number {
    return this.monotonicMs + this.rate * this.#asleepMs + this.#wallAheadMs;
  }

  get isSuspended(): boolean {
    return this.#asleepFromMs !== null;
  }

  get #asleepMs(): number {
    return this.#asleepFromMs === null ? 0 : this.trueNow() - this.#asleepFromMs;
  }

  skew(rate: number): void {
    this.#clock = { rate, offsetMs: this.monotonicMs, sinceMs: this.trueNow() };
  }

  setWallClock(byMs: number): void {
    this.#wallAheadMs += byMs;
  }

  suspend(): void {
    this.#asleepFromMs = this.trueNow();
  }

  /** Returns how long the host was suspended, in milliseconds. Only the wall clock has advanced. */
  wake(): number {
    const sleptMs = this.#asleepMs;
    this.#clock = { ...this.#clock, sinceMs: this.#clock.sinceMs + sleptMs };
    this.#wallAheadMs += this.rate * sleptMs;
    this.#asleepFromMs = null;
    return sleptMs;
  }
}
