// Lease election logic without I/O. Its inputs are read results, write outcomes and the local clock.
import type { ProposeOptions } from "../api/options.ts";
import type { ProposeOutcome } from "../api/outcomes.ts";

// The holder measures all times from before it sent its last successful write. A contender measures the holder's ttl
// from when it has read that write, which is later. If each clock is wrong by at most 2.5 %, the contender takes over
// after at least 0.975 ttl, and the command was killed after at most 0.82 ttl. The remaining 0.15 ttl allow for a slow
// host.

/** Fraction of the ttl after which the holder renews. The time until `STOP_FRACTION` is left for retries. */
const RENEW_FRACTION = 1 / 3;
/** On a slow network, renew early enough to fit this many writes, since one may queue behind another instance. */
const RENEWAL_WRITES = 2.5;
/** Maximum write latency, as a fraction of the ttl, at which the command starts. Slower renewals would be too late. */
const SLOWEST_WRITE_FRACTION = 1 / 4;
/** Consecutive slow writes that indicate a slow network rather than a spike. */
const SLOW_WRITES = 3;
/** Recommended ttl as a multiple of the write latency, allowing for writes that take twice as long. */
const ADVISED_WRITES = 8;
/** Fraction of the ttl without a renewal after which the command gets SIGTERM. */
const STOP_FRACTION = 0.6;
/** Fraction of the ttl without a renewal after which the command gets SIGKILL. */
const KILL_FRACTION = 0.8;
/** A contender's polling interval as a fraction of the ttl. It bounds the extra takeover delay. */
const POLL_FRACTION = 0.1;
const MAX_POLL_MS = 1000;
/**
 * Minimum timeout of a claim, which may first have to open a session. If it is too slow for a lease, the next is
 * faster.
 */
const MIN_CLAIM_MS = 5000;

/**
 * Minimum, default and maximum ttl. Below the minimum, starting the work would use most of the lease. Jobs have their
 * own default: they tolerate a slow failover, and should survive a cluster outage of 30 seconds.
 */
export const TTL_MS = { least: 1000, usual: 10_000, job: 60_000, most: 86_400_000 } as const;
/** Timeout for releasing a lease. If the release fails, contenders wait out the ttl. */
export const RELEASE_MS = 5000;

/** The length of a lease, in milliseconds from before its write was sent. */
export function leaseMs(ttlMs: number): { readonly stopMs: number; readonly killMs: number } {
  return { stopMs: STOP_FRACTION * ttlMs, killMs: KILL_FRACTION * ttlMs };
}

/** `paxos elect` renews this often even with a long ttl, so that contenders and `paxos jobs` soon notice its death. */
export function renewalMs(ttlMs: number): number {
  return RENEW_FRACTION * Math.min(ttlMs, TTL_MS.usual);
}

/** What a holder reports if its key changes under a valid lease. */
export const DISPLACED =
  "the key changed while the lease was valid: it was deleted or taken, or the cluster was recovered. If another holder took over, the two may have overlapped";

export const TOO_SLOW = "the command was not started in time: the writes are too slow for its ttl";

/** Why a contender waits without a limit. */
export function keyLeaseNotice(id: string): string {
  return `the Consul session or key lease ${id} holds the key`;
}

/** What a key tells about the ttl of its holder. */
export interface HolderTtl {
  readonly ttlMs: number;
  /** Set if the key states no ttl, so that `ttlMs` is the default. The holder may use a different one. */
  readonly isAssumed?: true;
  /** Set for `acquire` and `terms`, which renew only three times per ttl. */
  readonly isLibrary?: true;
  /** The key lease or Consul session that holds the key. Its renewals leave the key unchanged, but its end does not. */
  readonly keyLease?: string;
}

/** Permission to run the command. */
export interface Lease {
  /** The fencing token: the instance that granted the lease. It increases with each holder, but not on renewal. */
  readonly fence: number;
  /** The instance of the last renewal. */
  readonly instanceNumber: number;
  /** When to send SIGTERM, on the local clock. */
  readonly stopAtMs: number;
  /** When to send SIGKILL, on the local clock. */
  readonly killAtMs: number;
}

export type Condition = Pick<ProposeOptions, "expect" | "expectInstance">;

export type ElectionStep =
  /** Wait until this time on the local clock. */
  | { readonly kind: "wait"; readonly untilMs: number }
  /** Read the value, and call `observed` or `notObserved`. */
  | { readonly kind: "look" }
  /** Write the value with this condition, and call `tried`. */
  | { readonly kind: "try"; readonly condition: Condition; readonly timeoutMs: number };

interface ObservedWrite {
  readonly instanceNumber: number | null;
  /** When it was first read. */
  readonly sinceMs: number;
  /** How long it must stay unchanged; 0 if nobody holds the lease. */
  readonly ttlMs: number;
  readonly takeAtMs: number;
  /** A healthy holder writes again well within this time. */
  readonly suspectMs?: number;
  readonly isLibrary?: true | undefined;
}

/**
 * One host's state in an election, as contender or holder. Times are milliseconds on a monotonic clock that drifts by
 * at most 2.5 %. A contender waits for its own ttl or the holder's, whichever is longer.
 */
export class Election {
  #lease: Lease | null = null;
  /** The last observed write, and when the lease may be claimed if no other follows. */
  #seen: ObservedWrite | null = null;
  /** How long reads have shown that write, not counting outages, in which the holder could not renew. */
  #silentMs = 0;
  #readAtMs = 0;
  #nextAtMs = -Infinity;
  /** Latencies of the current run of slow writes. */
  #slowMs: number[] = [];
  #hasAdvised = false;

  /** `ttlMs`: a contender takes the lease after this long without a change. `renewMs`: the holder writes this often. */
  constructor(readonly ttlMs: number, readonly renewMs: number = RENEW_FRACTION * ttlMs) {}

  /** The lease, if `next` has confirmed that it is still valid; otherwise `null`. */
  get lease(): Lease | null {
    return this.#lease;
  }

  /** Whether the lease is new enough to start the command. */
  isFresh(nowMs: number): boolean {
    return this.#lease !== null &&
      nowMs <= this.#lease.stopAtMs - (STOP_FRACTION - SLOWEST_WRITE_FRACTION) * this.ttlMs;
  }

  next(nowMs: number): ElectionStep {
    if (this.#lease !== null && nowMs >= this.#lease.stopAtMs) this.lose();
    const lease = this.#lease;
    if (nowMs < this.#nextAtMs) {
      return { kind: "wait", untilMs: Math.min(this.#nextAtMs, lease?.stopAtMs ?? Infinity) };
    }
    if (lease !== null) return conditionalWriteStep(lease.instanceNumber, lease.stopAtMs - nowMs);
    if (this.#seen !== null && nowMs >= this.#seen.takeAtMs) {
      return conditionalWriteStep(this.#seen.instanceNumber, Math.max(this.ttlMs, MIN_CLAIM_MS));
    }
    return { kind: "look" };
  }

  /**
   * Call this with the instance that set the current value; `null` if there is none. `isFree` means that nobody holds
   * the lease.
   */
  observed(
    instanceNumber: number | null,
    nowMs: number,
    isFree: boolean = instanceNumber === null,
    holder?: HolderTtl,
  ): void {
    if (isFree) this.#seen = { instanceNumber, sinceMs: nowMs, ttlMs: 0, takeAtMs: nowMs };
    else if (this.#seen === null || this.#seen.instanceNumber !== instanceNumber) {
      this.#seen = this.#observeNewWrite(instanceNumber, nowMs, holder);
      this.#silentMs = 0;
    } else this.#silentMs += Math.min(nowMs - this.#readAtMs, this.#pollMs + MAX_POLL_MS);
    this.#readAtMs = nowMs;
    this.#nextAtMs = Math.min(nowMs + this.#pollMs, Math.max(nowMs, this.#seen.takeAtMs));
  }

  #observeNewWrite(instanceNumber: number | null, nowMs: number, holder: HolderTtl | undefined): ObservedWrite {
    if (holder?.keyLease !== undefined) return { instanceNumber, sinceMs: nowMs, ttlMs: 0, takeAtMs: Infinity };
    const isGuess = holder === undefined || holder.isAssumed === true;
    const ttlMs = Math.max(this.ttlMs, holder?.ttlMs ?? 0);
    const suspectMs = STOP_FRACTION * (isGuess || holder.isLibrary ? ttlMs : Math.min(holder.ttlMs, TTL_MS.usual));
    const takeAtMs = nowMs + ttlMs;
    const isLibrary = holder?.isLibrary;
    return { instanceNumber, sinceMs: nowMs, ttlMs, takeAtMs, suspectMs, isLibrary };
  }

  /** How long the observed holder may stay silent; 0 if there is none. */
  get holderTtlMs(): number {
    return this.#seen?.ttlMs ?? 0;
  }

  /** Whether the holder has missed a renewal although the cluster answers. */
  get isSuspect(): boolean {
    return this.#silentMs >= (this.#seen?.suspectMs ?? Infinity);
  }

  /** Whether the holder has missed several renewals, and only its longer ttl delays the takeover. */
  get isOverdue(): boolean {
    const patienceMs = Math.max(this.ttlMs, TTL_MS.usual);
    return this.isSuspect && this.#silentMs >= patienceMs && this.holderTtlMs > patienceMs + MAX_POLL_MS;
  }

  /**
   * Whether to stay beyond a deadline, because only the holder's longer ttl has prevented a takeover by then. If every
   * contender left, a dead holder would keep the key forever.
   */
  mustOutstay(untilMs: number, nowMs: number): boolean {
    // Stay for a lock of the library only if it has missed a renewal, because a healthy one may be silent for hours.
    if (this.#seen?.isLibrary && !this.isSuspect) return false;
    const { holderTtlMs, ttlMs } = this;
    return holderTtlMs > ttlMs && this.#seen!.sinceMs + ttlMs < untilMs && nowMs < untilMs + 2 * holderTtlMs;
  }

  /**
   * Call this if the value could not be read. It may be unchanged, and the condition of the next write will show that.
   */
  notObserved(nowMs: number): void {
    this.#silentMs = 0;
    this.#nextAtMs = nowMs + this.#pollMs;
  }

  /** Postpones takeover after a long gap between reads, since a slow cluster may have delayed the holder too. */
  excuse(gapMs: number): void {
    this.postponeTakeoverUntil(this.takeAtMs + gapMs - 2 * this.#pollMs);
  }

  /** When the lease may be taken if the value does not change; `Infinity` if the value is unknown. */
  get takeAtMs(): number {
    return this.#seen?.takeAtMs ?? Infinity;
  }

  postponeTakeoverUntil(untilMs: number): void {
    if (this.#seen !== null) this.#seen = { ...this.#seen, takeAtMs: Math.max(this.#seen.takeAtMs, untilMs) };
  }

  resetTakeoverTimer(): void {
    this.#seen = null;
  }

  /** Whether the writes are too slow to ever give a fresh lease. */
  get isTooSlow(): boolean {
    return this.#slowMs.length === SLOW_WRITES;
  }

  /** Records a write's latency. After several slow writes in a row, returns a ttl recommendation, once. */
  adviceOn(tookMs: number): string | null {
    this.#slowMs = tookMs <= SLOWEST_WRITE_FRACTION * this.ttlMs ? [] : [...this.#slowMs, tookMs].slice(-SLOW_WRITES);
    if (this.#hasAdvised || !this.isTooSlow) return null;
    this.#hasAdvised = true;
    const longest = Math.max(...this.#slowMs) / 1000;
    const advisedTtl = Math.ceil(ADVISED_WRITES * longest);
    const seconds = longest.toFixed(1);
    return `a write takes ${seconds} s, which is too long for this ttl: use --ttl ${advisedTtl} on all machines`;
  }

  /** Call this with the result of a write. `sentAtMs` is a time before it was sent. */
  tried(outcome: ProposeOutcome, sentAtMs: number, nowMs: number): void {
    const { stopMs, killMs } = leaseMs(this.ttlMs);
    const hasExpired = this.#lease !== null && nowMs >= this.#lease.stopAtMs;
    switch (outcome.outcome) {
      case "chosen": {
        const { instanceNumber } = outcome;
        if (hasExpired || nowMs >= sentAtMs + stopMs) {
          // The write succeeded too late to give a lease. Nobody else has written since, so this host may claim again
          // at once.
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
        this.#nextAtMs = nowMs + this.#pollMs;
        return;
      case "unknown":
        // The write may still be chosen. Another one has the same condition, so at most one of them succeeds.
        this.notObserved(nowMs);
    }
  }

  /**
   * Adopts a write whose outcome was unknown but was chosen. It does not extend the lease, so renewal is due
   * immediately.
   */
  follow(instanceNumber: number): void {
    if (this.#lease === null || this.#lease.instanceNumber === instanceNumber) return;
    this.#lease = { ...this.#lease, instanceNumber };
    this.#nextAtMs = -Infinity;
  }

  /** Drops the lease and returns to contending, starting with a read. */
  lose(): void {
    this.#lease = null;
    this.#seen = null;
    this.#nextAtMs = -Infinity;
  }

  get #pollMs(): number {
    return Math.min(POLL_FRACTION * this.ttlMs, MAX_POLL_MS);
  }
}

function conditionalWriteStep(instanceNumber: number | null, timeoutMs: number): ElectionStep {
  const condition = instanceNumber === null ? { expect: null } : { expectInstance: instanceNumber };
  return { kind: "try", condition, timeoutMs };
}
