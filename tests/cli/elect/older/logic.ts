// Decides who runs the command. It only uses what was read, the results of writes, and the local clock.
import type { ProposeOptions, ProposeOutcome } from "../../../../src/client/client.ts";

// The holder measures all times from before it sent its last successful write. A contender measures a full ttl from
// when it has read that write, which is later. If each clock is wrong by at most 2.5 %, the contender takes over after
// at least 0.975 ttl, and the command was killed after at most 0.82 ttl. The remaining 0.15 ttl allow for a slow
// machine.

/** The holder renews the lease after this part of the ttl. The time until it has to stop is for retries. */
const RENEW = 1 / 3;
/** Without a renewal, the command gets SIGTERM after this part of the ttl. */
const STOP = 0.6;
/** The command is killed after this part of the ttl. Until then it can end properly. */
const KILL = 0.8;
/** How often a contender reads, as a part of the ttl. It takes over at most this much later than necessary. */
const LOOK = 0.1;

/** The length of a lease, in milliseconds from before its write was sent. */
export function leaseMs(ttlMs: number): { readonly stopMs: number; readonly killMs: number } {
  return { stopMs: STOP * ttlMs, killMs: KILL * ttlMs };
}

/** Permission to run the command. */
export interface Lease {
  /** The instance that granted it. It is higher than that of any earlier holder, and renewals do not change it. */
  readonly fence: number;
  /** The instance of the last renewal. */
  readonly instanceNumber: number;
  /** When to send SIGTERM, on the local clock. */
  readonly stopAtMs: number;
  /** When to send SIGKILL, on the local clock. */
  readonly killAtMs: number;
}

/** The condition of a write. */
export type Condition = Pick<ProposeOptions, "expect" | "expectInstance">;

/** The next step. */
export type Step =
  /** Wait until this time on the local clock. */
  | { readonly kind: "wait"; readonly untilMs: number }
  /** Read the value, and call `observed` or `notObserved`. */
  | { readonly kind: "look" }
  /** Write the value with this condition, and call `tried`. */
  | { readonly kind: "try"; readonly condition: Condition; readonly timeoutMs: number };

/**
 * The part of one machine in an election. It either contends for the lease or holds it. Times are in milliseconds on a
 * monotonic clock that is accurate to 2.5 %. All contenders must use the same ttl.
 */
export class Election {
  #lease: Lease | null = null;
  /** The current value, and when it may be taken if it does not change. */
  #seen: { readonly instanceNumber: number | null; readonly takeAtMs: number } | null = null;
  #nextAtMs = -Infinity;

  /** `ttlMs`: a contender takes the lease after this long without a change. */
  constructor(readonly ttlMs: number) {}

  /** The lease, if `next` has confirmed that it is still valid; otherwise `null`. */
  get lease(): Lease | null {
    return this.#lease;
  }

  /** Returns the next step. */
  next(nowMs: number): Step {
    const { stopMs } = leaseMs(this.ttlMs);
    if (this.#lease !== null && nowMs >= this.#lease.stopAtMs) this.lose();
    const lease = this.#lease;
    if (nowMs < this.#nextAtMs) {
      return { kind: "wait", untilMs: Math.min(this.#nextAtMs, lease?.stopAtMs ?? Infinity) };
    }
    if (lease !== null) return attempt(lease.instanceNumber, lease.stopAtMs - nowMs);
    if (this.#seen !== null && nowMs >= this.#seen.takeAtMs) return attempt(this.#seen.instanceNumber, stopMs);
    return { kind: "look" };
  }

  /**
   * Call this with the instance that set the current value; `null` if there is none. `isFree` means that nobody holds
   * the lease.
   */
  observed(instanceNumber: number | null, nowMs: number, isFree: boolean = instanceNumber === null): void {
    if (isFree) this.#seen = { instanceNumber, takeAtMs: nowMs };
    else if (this.#seen === null || this.#seen.instanceNumber !== instanceNumber) {
      this.#seen = { instanceNumber, takeAtMs: nowMs + this.ttlMs };
    }
    this.#nextAtMs = Math.min(nowMs + LOOK * this.ttlMs, Math.max(nowMs, this.#seen.takeAtMs));
  }

  /**
   * Call this if the value could not be read. It may be unchanged, and the condition of the next write will show that.
   */
  notObserved(nowMs: number): void {
    this.#nextAtMs = nowMs + LOOK * this.ttlMs;
  }

  /** Call this with the result of a write. `sentAtMs` is a time before it was sent. */
  tried(outcome: ProposeOutcome, sentAtMs: number, nowMs: number): void {
    const { stopMs, killMs } = leaseMs(this.ttlMs);
    const isOver = this.#lease !== null && nowMs >= this.#lease.stopAtMs;
    switch (outcome.outcome) {
      case "chosen": {
        const { instanceNumber } = outcome;
        if (isOver || nowMs >= sentAtMs + stopMs) return this.lose();
        const fence = this.#lease?.fence ?? instanceNumber;
        this.#lease = { fence, instanceNumber, stopAtMs: sentAtMs + stopMs, killAtMs: sentAtMs + killMs };
        this.#nextAtMs = sentAtMs + RENEW * this.ttlMs;
        return;
      }
      case "not_chosen":
        this.lose();
        this.#nextAtMs = nowMs + LOOK * this.ttlMs;
        return;
      case "unknown":
        // The write may still be chosen. Another one has the same condition, so at most one of them succeeds.
        this.#nextAtMs = nowMs + LOOK * this.ttlMs;
    }
  }

  /** Do the next step at once. */
  hurry(): void {
    this.#nextAtMs = -Infinity;
  }

  /** The lease has ended, so the value must be read again. */
  lose(): void {
    this.#lease = null;
    this.#seen = null;
    this.#nextAtMs = -Infinity;
  }
}

function attempt(instanceNumber: number | null, timeoutMs: number): Step {
  return {
    kind: "try",
    condition: instanceNumber === null ? { expect: null } : { expectInstance: instanceNumber },
    timeoutMs,
  };
}
