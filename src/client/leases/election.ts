// Decides who holds the lease. It only uses what was read, the results of writes, and the local clock.
import type { ProposeOptions } from "../options.ts";
import type { ProposeOutcome } from "../outcomes.ts";

// The holder measures all times from before it sent its last successful write. A contender measures a full ttl from when it has read that
// write, which is later. If each clock is wrong by at most 2.5 %, the contender takes over after at least 0.975 ttl, and the command was
// killed after at most 0.82 ttl. The remaining 0.15 ttl allow for a slow machine.

/** The holder renews the lease after this part of the ttl. The time until it has to stop is for retries. */
const RENEW = 1 / 3;
/** On a slow network it renews earlier, so that time for so many writes remains. A write may have to wait for another instance. */
const RENEWAL_WRITES = 2.5;
/** The command starts only if the last write took at most this part of the ttl. Otherwise its renewals would come too late. */
const SLOWEST_WRITE = 1 / 4;
/** After so many slow writes in a row, the network is slow, and not only the moment. */
const SLOW_WRITES = 3;
/** A ttl should be so many times as long as a write. Some writes take twice as long as usual. */
const ADVISED_WRITES = 8;
/** Without a renewal, the command gets SIGTERM after this part of the ttl. */
const STOP = 0.6;
/** The command is killed after this part of the ttl. Until then it can end properly. */
const KILL = 0.8;
/** How often a contender reads, as a part of the ttl. It takes over at most this much later than necessary. */
const LOOK = 0.1;
const MAX_LOOK_MS = 1000;
/** The first write of a client takes longer, because it opens a session. If it comes too late for a lease, the next one is quicker. */
const MIN_CLAIM_MS = 5000;

/** The ttl of a service, and its limits. With a shorter time, starting the work would take most of it. */
export const TTL_MS = { least: 1000, usual: 10_000, most: 86_400_000 } as const;
/** How long a holder that has ended tries to tell the others, in milliseconds. They notice it anyway, after a ttl. */
export const RELEASE_MS = 5000;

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

export type Condition = Pick<ProposeOptions, "expect" | "expectInstance">;

/** What to do next. */
export type ElectionStep =
  /** Wait until this time on the local clock. */
  | { readonly kind: "wait"; readonly untilMs: number }
  /** Read the value, and call `observed` or `notObserved`. */
  | { readonly kind: "look" }
  /** Write the value with this condition, and call `tried`. */
  | { readonly kind: "try"; readonly condition: Condition; readonly timeoutMs: number };

/**
 * The part of one machine in an election. It either contends for the lease or holds it. Times are in milliseconds on a monotonic clock that
 * is accurate to 2.5 %. A contender's ttl must not be shorter than that of the holder.
 */
export class Election {
  #lease: Lease | null = null;
  /** The current value, and when it may be taken if it does not change. */
  #seen: { readonly instanceNumber: number | null; readonly takeAtMs: number } | null = null;
  #nextAtMs = -Infinity;
  /** How long the last writes took, if all of them were too slow. */
  #slowMs: number[] = [];
  #hasAdvised = false;

  /** `ttlMs`: a contender takes the lease after this long without a change. `renewMs`: the holder writes this often. */
  constructor(readonly ttlMs: number, readonly renewMs: number = RENEW * ttlMs) {}

  /** The lease, if `next` has confirmed that it is still valid; otherwise `null`. */
  get lease(): Lease | null {
    return this.#lease;
  }

  /** Whether the lease is new enough to start the command. */
  isFresh(nowMs: number): boolean {
    return this.#lease !== null && nowMs <= this.#lease.stopAtMs - (STOP - SLOWEST_WRITE) * this.ttlMs;
  }

  next(nowMs: number): ElectionStep {
    if (this.#lease !== null && nowMs >= this.#lease.stopAtMs) this.lose();
    const lease = this.#lease;
    if (nowMs < this.#nextAtMs) {
      return { kind: "wait", untilMs: Math.min(this.#nextAtMs, lease?.stopAtMs ?? Infinity) };
    }
    if (lease !== null) return attempt(lease.instanceNumber, lease.stopAtMs - nowMs);
    if (this.#seen !== null && nowMs >= this.#seen.takeAtMs) {
      return attempt(this.#seen.instanceNumber, Math.max(this.ttlMs, MIN_CLAIM_MS));
    }
    return { kind: "look" };
  }

  /** Call this with the instance that set the current value; `null` if there is none. `isFree` means that nobody holds the lease. */
  observed(instanceNumber: number | null, nowMs: number, isFree: boolean = instanceNumber === null): void {
    if (isFree) this.#seen = { instanceNumber, takeAtMs: nowMs };
    else if (this.#seen === null || this.#seen.instanceNumber !== instanceNumber) {
      this.#seen = { instanceNumber, takeAtMs: nowMs + this.ttlMs };
    }
    this.#nextAtMs = Math.min(nowMs + this.#lookMs, Math.max(nowMs, this.#seen.takeAtMs));
  }

  /** Call this if the value could not be read. It may be unchanged, and the condition of the next write will show that. */
  notObserved(nowMs: number): void {
    this.#nextAtMs = nowMs + this.#lookMs;
  }

  /** Call this with the time between two reads. While the cluster was slow, the holder may have waited for it too, so that is no silence. */
  excuse(gapMs: number): void {
    this.spare(this.takeAtMs + gapMs - 2 * this.#lookMs);
  }

  /** When the lease may be taken if the value does not change; `Infinity` if the value is unknown. */
  get takeAtMs(): number {
    return this.#seen?.takeAtMs ?? Infinity;
  }

  /** Gives the holder until this time at least. */
  spare(untilMs: number): void {
    if (this.#seen !== null) this.#seen = { ...this.#seen, takeAtMs: Math.max(this.#seen.takeAtMs, untilMs) };
  }

  /** Forgets how long the value has not changed. */
  forget(): void {
    this.#seen = null;
  }

  /** Call this with the duration of each write. Says once which ttl would do, if several in a row are too slow for this one. */
  adviceOn(tookMs: number): string | null {
    if (this.#hasAdvised) return null;
    if (tookMs <= SLOWEST_WRITE * this.ttlMs) this.#slowMs = [];
    else this.#slowMs.push(tookMs);
    if (this.#slowMs.length < SLOW_WRITES) return null;
    this.#hasAdvised = true;
    const longest = Math.max(...this.#slowMs) / 1000;
    const better = Math.ceil(ADVISED_WRITES * longest);
    return `a write takes ${longest.toFixed(1)} s, which is too long for this ttl: use --ttl ${better} on all machines`;
  }

  /** Call this with the result of a write. `sentAtMs` is a time before it was sent. */
  tried(outcome: ProposeOutcome, sentAtMs: number, nowMs: number): void {
    const { stopMs, killMs } = leaseMs(this.ttlMs);
    const isOver = this.#lease !== null && nowMs >= this.#lease.stopAtMs;
    switch (outcome.outcome) {
      case "chosen": {
        const { instanceNumber } = outcome;
        if (isOver || nowMs >= sentAtMs + stopMs) {
          // Nobody else has written since, so another write may follow at once.
          this.lose();
          return this.observed(instanceNumber, nowMs, true);
        }
        const fence = this.#lease?.fence ?? instanceNumber;
        this.#lease = { fence, instanceNumber, stopAtMs: sentAtMs + stopMs, killAtMs: sentAtMs + killMs };
        this.#nextAtMs = sentAtMs + Math.min(this.renewMs, stopMs - RENEWAL_WRITES * (nowMs - sentAtMs));
        return;
      }
      case "not_chosen":
        this.lose();
        this.#nextAtMs = nowMs + this.#lookMs;
        return;
      case "unknown":
        // The write may still be chosen. Another one has the same condition, so at most one of them succeeds.
        this.#nextAtMs = nowMs + this.#lookMs;
    }
  }

  /** An earlier write of this holder was chosen after all. It does not extend the lease, so the next renewal comes at once. */
  follow(instanceNumber: number): void {
    if (this.#lease === null || this.#lease.instanceNumber === instanceNumber) return;
    this.#lease = { ...this.#lease, instanceNumber };
    this.#nextAtMs = -Infinity;
  }

  /** The lease has ended, so the value must be read again. */
  lose(): void {
    this.#lease = null;
    this.#seen = null;
    this.#nextAtMs = -Infinity;
  }

  get #lookMs(): number {
    return Math.min(LOOK * this.ttlMs, MAX_LOOK_MS);
  }
}

function attempt(instanceNumber: number | null, timeoutMs: number): ElectionStep {
  return {
    kind: "try",
    condition: instanceNumber === null ? { expect: null } : { expectInstance: instanceNumber },
    timeoutMs,
  };
}
