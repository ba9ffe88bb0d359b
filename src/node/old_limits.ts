// The limits on the size of the store as release 0.9 applied them. Only the conversion of its votes needs them.
import { FAILED_PREFIX, LAYOUT_KEY, MACHINE_PREFIX } from "../machine/machine_keys.ts";
import { exceededLimit, rollBack } from "../store/apply.ts";
import { MAX_KEYS, MAX_LEASE_BYTES } from "../store/limits.ts";
import type { Operation } from "../store/operations.ts";
import { type Refusal, REFUSALS } from "../store/refusals.ts";
import { rowBytes } from "../store/rows/row.ts";
import type { Row } from "../store/steps.ts";
import type { Store } from "../store/store.ts";

/** Says that no quorum had space. `result` is the text of the refusal. */
export type SpaceLimit = Readonly<{ result: string; maxBytes: number; maxLeaseBytes: number }>;

/**
 * Who makes a change. A `lock` is a client's transaction that uses a lease, and a `page` is part of a migration.
 * `answerRows` counts the rows that a command adds for its idempotency key.
 */
export type Origin = Readonly<{ kind: keyof typeof RESERVE_BYTES; answerRows?: number }>;

type Size = Readonly<{ rowBytes: number; leaseBytes: number; keys: number; layoutBytes: number }>;

const RESERVE_BYTES = { client: 0, lock: 20_000, command: 10_000, page: 12_000, exempt: Infinity };
const LOCK_RESERVE_KEYS = 200;
const MAX_PAGE_SHARE = 0.95;
const MAX_RESULT_SHARE = 0.75;

export class OldLimits {
  readonly #failedTimers = { bytes: 0, keys: 0 };

  constructor(
    private readonly store: Store,
    private readonly quota: number,
    hasMachine: boolean,
    private readonly limit: SpaceLimit | undefined,
  ) {
    if (!hasMachine) return;
    const count = (row: Row, sign: number): void => {
      if (!row[0].startsWith(FAILED_PREFIX)) return;
      this.#failedTimers.bytes += sign * rowBytes(row);
      this.#failedTimers.keys += sign;
    };
    for (const row of store.rows.withPrefix(FAILED_PREFIX)) count(row, 1);
    store.contents.rowListeners.add(count);
  }

  /** Commits the provisional changes that `change` makes. If it or a limit refuses them, undoes them and says why. */
  attempt(operation: Operation, revision: number, origin: Origin, change: () => Refusal | null): Refusal | null {
    const { store, quota } = this;
    const before = this.#size();
    let refusal = change();
    store.coalesce();
    store.endEmptyLeases();
    const provisional = store.provisional();
    refusal ??= this.#overQuota(before, origin) ??
      exceededLimit(store, before, provisional, { reserveBytes: Infinity, reserveKeys: Infinity }, quota) ??
      this.#lackOfSpace(before, origin);
    if (refusal === null) store.commit(revision, provisional);
    else rollBack(store, operation);
    return refusal;
  }

  #size(): Size {
    const { rows, leases } = this.store;
    const layout = [rows.get(MACHINE_PREFIX), rows.get(LAYOUT_KEY)];
    const layoutBytes = layout.reduce((sum, row) => sum + (row === undefined ? 0 : rowBytes(row)), 0);
    return { rowBytes: rows.bytes, leaseBytes: leases.bytes, keys: rows.size, layoutBytes };
  }

  /** Failed timers counted as free space, up to a tenth of each limit. */
  #used(): Readonly<{ bytes: number; keys: number }> {
    const { store, quota } = this;
    return {
      bytes: store.bytes - Math.min(this.#failedTimers.bytes, Math.floor(quota / 10)),
      keys: store.rows.size - Math.min(this.#failedTimers.keys, MAX_KEYS / 10),
    };
  }

  #overQuota(before: Size, { kind, answerRows = 0 }: Origin): Refusal | null {
    const { store, store: { rows }, quota } = this;
    const { bytes, keys } = this.#used();
    const addsItems = kind === "command" && rows.size - answerRows > before.keys;
    const reserve = addsItems ? 0 : RESERVE_BYTES[kind] / (answerRows > 0 ? 2 : 1);
    if (bytes > quota + reserve && (rows.bytes > before.rowBytes || store.mayDelayMoreKeys())) {
      return REFUSALS.valuesFull(bytes, quota);
    }
    const maxKeys = MAX_KEYS + (kind === "lock" ? LOCK_RESERVE_KEYS : 0);
    return rows.size > before.keys && keys > maxKeys ? REFUSALS.tooManyKeys(keys, MAX_KEYS) : null;
  }

  #lackOfSpace(before: Size, { kind }: Origin): Refusal | null {
    if (kind !== "command" && kind !== "page") return null;
    const { limit, quota } = this;
    const after = this.#size();
    const growth = after.rowBytes - before.rowBytes;
    const addsKeys = after.keys > before.keys;
    if (limit && growth > 0 && (addsKeys || after.rowBytes > limit.maxBytes)) {
      return { code: "shortage", text: limit.result };
    }
    if (kind === "page" && growth > after.layoutBytes - before.layoutBytes) {
      const { bytes, keys } = this.#used();
      const maxBytes = Math.floor(MAX_PAGE_SHARE * quota);
      if (bytes > maxBytes) return REFUSALS.valuesFull(bytes, maxBytes);
      if (addsKeys && keys > MAX_PAGE_SHARE * MAX_KEYS) return REFUSALS.tooManyKeys(keys, MAX_PAGE_SHARE * MAX_KEYS);
    }
    const resultGrowth = after.leaseBytes - before.leaseBytes;
    const isFull = after.leaseBytes > MAX_RESULT_SHARE * MAX_LEASE_BYTES ||
      (limit && growth + resultGrowth > 0 && after.leaseBytes > limit.maxLeaseBytes);
    return isFull && resultGrowth > 0 ? REFUSALS.resultsFull() : null;
  }
}
