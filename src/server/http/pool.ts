/**
 * A claim is an amount taken from a pool. If its holder has been idle for this long, it is stalled, and a full pool may
 * end it.
 */
export const STALL_MS = 10_000;
/** Claims that wait for capacity are refused if no claim has been released for this long. */
export const MAX_WAIT_MS = 5000;

/**
 * Where the largest user can be preempted, one with less than this fraction of its amount keeps even stalled claims.
 */
const SMALL_SHARE = 0.1;

/** The holder of a claim. The pool calls `evict` when it takes the claim away. */
export interface Holder {
  /** Since when it has waited for its client, on the pool's clock; `Infinity` while it does not. */
  readonly idleSinceMs: number;
  evict(): void;
}

/** Ends a claim. Further calls do nothing. */
export type Release = () => void;

export interface PoolOptions {
  readonly limit: number;
  /** Whether a claim is ended for another user even if it is not stalled, because it may last for minutes. */
  readonly preempts?: boolean;
  /** Called when a claim is refused or ended, with the user that has the most. */
  readonly onExhausted?: (largest: string | null, amount: number) => void;
  readonly now?: () => number;
}

type Claim = { readonly amount: number; readonly holder: Holder; readonly release: Release };
type Waiter = {
  readonly untilMs: number;
  readonly take: () => Release | null;
  readonly resolve: (release: Release | null) => void;
};
type Account = { readonly user: string; used: number; readonly claims: Set<Claim>; readonly waiting: Waiter[] };

/**
 * Shares a limited resource among users, with max-min fairness. One that is alone may have all of it.
 *
 * When the pool is full, stalled claims end first. Then the largest user gives way to a smaller one: it loses a claim,
 * or, if its claims must run to their end, the pool exceeds its limit until they have.
 */
export class Pool {
  limit: number;
  #used = 0;
  readonly #accounts = new Map<string, Account>();
  /** No holder can have stalled before this time, so a flood of refused claims need not search for one. */
  #noStallBeforeMs = -Infinity;
  #waitTimer: ReturnType<typeof setTimeout> | undefined;
  #isEvicting = false;

  constructor(private readonly options: PoolOptions) {
    this.limit = options.limit;
  }

  get used(): number {
    return this.#used;
  }

  usedBy(user: string): number {
    return this.#accounts.get(user)?.used ?? 0;
  }

  /** Claims an amount, and returns the function that releases it; `null` if there is no capacity for this user. */
  take(user: string, holder: Holder | null = null, amount = 1): Release | null {
    return this.#take(this.#accountOf(user), holder, amount) ?? this.report();
  }

  /**
   * Like `take`, but waits behind the user's other claims for as long as claims keep ending, or at most about `maxMs`.
   */
  wait(user: string, holder: Holder | null, amount: number, maxMs = Infinity): Promise<Release | null> | Release {
    const account = this.#accountOf(user);
    const take = (): Release | null => this.#take(account, holder, amount);
    return (account.waiting.length === 0 && take()) || new Promise((resolve) => {
      account.waiting.push({ take, resolve, untilMs: this.#now() + maxMs });
      this.#waitTimer ??= setTimeout(() => this.#admitWaiting(true), MAX_WAIT_MS);
    });
  }

  #now(): number {
    return this.options.now?.() ?? performance.now();
  }

  #accountOf(user: string): Account {
    if (!this.#accounts.has(user)) this.#accounts.set(user, { user, used: 0, claims: new Set(), waiting: [] });
    return this.#accounts.get(user)!;
  }

  #take(account: Account, holder: Holder | null, amount: number): Release | null {
    if (this.#used >= this.limit && !this.#endStalled(amount) && !this.#makeWay(account, amount)) return null;
    let isHeld = true;
    const release = (): void => {
      if (!isHeld) return;
      isHeld = false;
      if (claim !== null) account.claims.delete(claim);
      account.used -= amount;
      this.#used -= amount;
      if (this.#waitTimer !== undefined && !this.#isEvicting) this.#admitWaiting(false);
    };
    const claim = holder && { amount, holder, release };
    if (claim !== null) account.claims.add(claim);
    account.used += amount;
    this.#used += amount;
    return release;
  }

  /** Ends stalled claims, and returns whether that has freed enough. */
  #endStalled(amount: number): boolean {
    const nowMs = this.#now();
    const targetUsed = Math.max(this.#used - amount, this.limit - 1);
    while (this.#used > targetUsed && nowMs >= this.#noStallBeforeMs) {
      const minUsed = this.options.preempts ? SMALL_SHARE * this.#largest()!.used : 0;
      const idlest = idlestOf(this.#accounts.values().flatMap(({ used, claims }) => used < minUsed ? [] : claims));
      this.#noStallBeforeMs = Math.min(idlest?.holder.idleSinceMs ?? nowMs, nowMs) + STALL_MS;
      if (nowMs >= this.#noStallBeforeMs) this.#end(idlest!);
    }
    return this.#used <= targetUsed;
  }

  #makeWay(account: Account, amount: number): boolean {
    const users = [...this.#accounts.values()].filter((other) => other === account || other.used > 0);
    const isBelowShare = account.used < this.limit / users.length;
    if (!this.options.preempts) return isBelowShare;
    const largest = this.#largest()!;
    if (!isBelowShare && account.used + amount >= largest.used) return false;
    this.preempt();
    return true;
  }

  /** Ends the idlest claim of the largest user. */
  preempt(): void {
    const claim = idlestOf(this.#largest()?.claims ?? []);
    if (claim !== undefined) this.#end(claim);
  }

  #end({ holder, release }: Claim): void {
    this.report();
    // The freed capacity is for the claim that has caused the eviction, so `release` must not admit waiting ones.
    this.#isEvicting = true;
    release();
    this.#isEvicting = false;
    holder.evict();
  }

  /**
   * Admits waiting claims, starting with the users that hold the least. With `isLastTry`, it refuses those that still
   * do not fit.
   */
  #admitWaiting(isLastTry: boolean): void {
    clearTimeout(this.#waitTimer);
    this.#waitTimer = undefined;
    const accounts = [...this.#accounts.values()].filter(({ waiting }) => waiting.length > 0);
    for (const { waiting } of accounts.sort((a, b) => a.used - b.used)) {
      while (waiting.length > 0 && waiting[0]!.untilMs < this.#now()) waiting.shift()!.resolve(this.report());
      for (let release; (release = waiting[0]?.take());) waiting.shift()!.resolve(release);
      if (isLastTry) { for (const { resolve } of waiting.splice(0)) resolve(this.report()); }
      if (waiting.length > 0) this.#waitTimer ??= setTimeout(() => this.#admitWaiting(true), MAX_WAIT_MS);
    }
  }

  #largest(): Account | undefined {
    return [...this.#accounts.values()].sort((a, b) => b.used - a.used)[0];
  }

  /**
   * Reports that the pool is full, and blames the largest user only if it has more than `unowned`: the amount in use
   * outside all claims.
   */
  report(unowned = 0): null {
    const { user = null, used = 0 } = this.#largest() ?? {};
    this.options.onExhausted?.(used > unowned ? user : null, used);
    return null;
  }
}

/** Returns the claim whose holder has been idle the longest. If none is idle, returns the oldest claim. */
function idlestOf(claims: Iterable<Claim>): Claim | undefined {
  let idlest: Claim | undefined;
  for (const claim of claims) {
    if (idlest === undefined || claim.holder.idleSinceMs < idlest.holder.idleSinceMs) idlest = claim;
  }
  return idlest;
}
