// Counts what each named token has stored, from this node's copy. Nothing of it is replicated, so limits need no new
// state.
import { splitNote } from "../../../system/security/lease_owner.ts";
import type { NamedToken } from "../../../system/security/token.ts";
import { isKeyChange, type StoredLease } from "../../../store/rows/changes.ts";
import type { Contents } from "../../../store/rows/contents.ts";
import { compareKeys } from "../../../common/key_order.ts";
import { MACHINE_PREFIX } from "../../../machine/machine_keys.ts";
import { LEASED_RESERVE_BYTES } from "../../../store/limits.ts";
import { leaseBytes } from "../../../store/sizes.ts";
import { rowBytes } from "../../../store/rows/row.ts";
import type { Row } from "../../../store/steps.ts";

/** How long counting the keys that are already stored may block the node at a time. */
const SCAN_MS = 5;

export const MEASURES = ["bytes", "keys", "leases", "leaseBytes"] as const;
export type Measure = typeof MEASURES[number];
export type Amounts = Record<Measure, number>;

export function zeroAmounts(): Amounts {
  return { bytes: 0, keys: 0, leases: 0, leaseBytes: 0 };
}

export interface Account {
  /** The keys that the token may write, and the leases that it has granted. */
  readonly stored: Amounts;
  /** How much the token has added while the store was above the threshold at which a reserve begins. */
  readonly fromReserve: Amounts;
  /**
   * The stored bytes when a lock first needed space beyond the token's limit, plus what commands have added since.
   * Reset once it is within the limit, or the tokens change.
   */
  lockReserveFrom?: number | undefined;
}

/** The accounts for one copy of the store and one set of tokens. */
export class Ledger {
  readonly accounts: ReadonlyMap<string, Account>;
  /** The amounts for the whole store. */
  readonly totals: Amounts = zeroAmounts();
  /** Whether the keys under `MACHINE_PREFIX` belong to a state machine. Otherwise they may be locks. */
  #hasCollections = false;
  #thresholds: Readonly<Amounts> = zeroAmounts();
  readonly #byPrefix = new Map<string, Account[]>();
  readonly #prefixLengths: readonly number[];
  /** The first key that is not counted yet; `null` once all are. */
  #cursor: string | null = "";
  #hasInherited = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(readonly contents: Contents, tokens: readonly NamedToken[], private now = () => performance.now()) {
    this.accounts = new Map(tokens.map(({ name }) => [name, { stored: zeroAmounts(), fromReserve: zeroAmounts() }]));
    for (const { name, write } of tokens) {
      const outermost = write.filter((one) => !write.some((other) => other !== one && one.startsWith(other)));
      for (const prefix of new Set(outermost)) {
        this.#byPrefix.set(prefix, [...this.#byPrefix.get(prefix) ?? [], this.accounts.get(name)!]);
      }
    }
    this.#prefixLengths = [...new Set(this.#byPrefix.keys().map(({ length }) => length))];
    for (const lease of contents.leases.withPrefix("")) this.#count(lease, leaseBytes(lease), false);
    contents.observer = (item, bytes) => this.#count(item, bytes, true);
    this.#scan();
  }

  /** Sets the amounts at which the reserves begin. Call it periodically, and never while an update is being applied. */
  review(thresholds: Readonly<Amounts>): void {
    const { bytes, rows, leases, liveLeases } = this.contents;
    Object.assign(this.totals, { bytes, keys: rows.size, leases: liveLeases, leaseBytes: leases.bytes });
    for (const measure of MEASURES) {
      if (this.totals[measure] > thresholds[measure] && thresholds[measure] === this.#thresholds[measure]) continue;
      for (const { fromReserve } of this.accounts.values()) fromReserve[measure] = 0;
    }
    this.#thresholds = thresholds;
    if (this.#cursor !== null || this.#hasInherited) return;
    // Who used the reserves before this ledger began is unknown, so charge the largest account. Otherwise each restart
    // would give a leak a new share.
    for (const measure of MEASURES) {
      const [largest] = [...this.accounts.values()].sort((a, b) => b.stored[measure] - a.stored[measure]);
      if (largest) largest.fromReserve[measure] = Math.max(this.totals[measure] - thresholds[measure], 0);
    }
    this.#hasInherited = true;
  }

  /**
   * Returns the size up to which a token may take locks. Concurrent writes or a lowered limit can leave it far beyond
   * `maxBytes`, so the reserve begins at the size that the first lock has found.
   */
  limitForLocks(account: Account, maxBytes: number, hasCollections: boolean): number {
    this.#hasCollections = hasCollections;
    if (this.#cursor === null) account.lockReserveFrom ??= account.stored.bytes;
    return Math.max(account.lockReserveFrom ?? account.stored.bytes, maxBytes) + LEASED_RESERVE_BYTES;
  }

  close(): void {
    clearTimeout(this.#timer);
    this.contents.observer = null;
  }

  #scan(): void {
    const rows = this.contents.rows.from(this.#cursor!);
    const untilMs = this.now() + SCAN_MS;
    this.#cursor = null;
    for (const row of rows) {
      if (this.now() >= untilMs) {
        [this.#cursor, this.#timer] = [row[0], setTimeout(() => this.#scan())];
        return;
      }
      this.#count(row, rowBytes(row), false);
    }
  }

  /** `bytes` is negative for an item that is removed. */
  #count(item: Row | StoredLease, bytes: number, isChange: boolean): void {
    if (isKeyChange(item)) {
      const [key] = item;
      const isCounted = this.#cursor === null || compareKeys(key, this.#cursor) < 0;
      const accounts: Account[] = [];
      for (const length of isCounted ? this.#prefixLengths : []) {
        if (length <= key.length) accounts.push(...this.#byPrefix.get(key.slice(0, length)) ?? []);
      }
      for (const account of accounts) {
        // The limit does not stop commands, so they would use up the reserve.
        if (account.lockReserveFrom !== undefined && this.#hasCollections && key.startsWith(MACHINE_PREFIX)) {
          account.lockReserveFrom += bytes;
        }
      }
      this.#add(accounts, "bytes", bytes, isChange);
      return this.#add(accounts, "keys", Math.sign(bytes), isChange);
    }
    const owner = this.accounts.get(splitNote(item.note).owner ?? "");
    this.#add(owner ? [owner] : [], "leaseBytes", bytes, isChange);
    if (item.delayedKeys === undefined) this.#add(owner ? [owner] : [], "leases", Math.sign(bytes), isChange);
  }

  #add(accounts: readonly Account[], measure: Measure, amount: number, isChange: boolean): void {
    const before = this.totals[measure] - this.#thresholds[measure];
    const beyond = isChange ? Math.max(before + amount, 0) - Math.max(before, 0) : 0;
    if (isChange) this.totals[measure] += amount;
    for (const { stored, fromReserve } of accounts) {
      stored[measure] += amount;
      fromReserve[measure] += beyond;
    }
  }
}
