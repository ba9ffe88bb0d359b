/**
 * Detects host suspension. The monotonic clock may stop during a suspend. System uptime keeps counting and cannot be
 * set, but has a resolution of one second. Reading it needs a permission, so the default is the wall clock, whose
 * forward jumps only end a lease early.
 */
export class SleepClock {
  #monotonicMs: number;
  #uptimeSeconds: number;

  constructor(
    readonly monotonic: () => number = () => performance.now(),
    readonly uptime: () => number = () => Date.now() / 1000,
  ) {
    this.#monotonicMs = monotonic();
    this.#uptimeSeconds = uptime();
  }

  /** Returns an upper bound on the time suspended since the last call. Less than two seconds may be reported as 0. */
  sleptMs(): number {
    const monotonicMs = this.monotonic();
    const uptimeSeconds = this.uptime();
    const sleptMs = (uptimeSeconds - this.#uptimeSeconds) * 1000 - (monotonicMs - this.#monotonicMs);
    [this.#monotonicMs, this.#uptimeSeconds] = [monotonicMs, uptimeSeconds];
    return sleptMs > 1000 ? sleptMs + 1000 : 0;
  }
}

/** A lease's expiry on the monotonic clock, corrected for host suspension. */
export class Deadline {
  #atMs = -Infinity;
  /** When the host last resumed, and how long it was suspended. */
  #woke = { atMs: -Infinity, sleptMs: 0 };

  /** `leaseMs` is the lease duration, measured from just before its write was sent. */
  constructor(readonly leaseMs: number, readonly clock: SleepClock = new SleepClock()) {}

  /** Sets the deadline, subtracting a suspension that occurred after the renewal was sent. */
  extend(atMs: number): void {
    this.leftMs();
    const wasSentBefore = atMs - this.leaseMs < this.#woke.atMs;
    this.#atMs = wasSentBefore ? atMs - this.#woke.sleptMs : atMs;
  }

  /** Returns the remaining time, negative after expiry. Call it often, so that each suspension is detected. */
  leftMs(): number {
    const nowMs = this.clock.monotonic();
    const sleptMs = this.clock.sleptMs();
    if (sleptMs > 0) {
      this.#woke = { atMs: nowMs, sleptMs };
      this.#atMs -= sleptMs;
    }
    return this.#atMs - nowMs;
  }
}
