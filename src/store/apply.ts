// Gives each kind of operation its effect on the store. No code of a user runs here.
import { unmetExpectation } from "./conditions.ts";
import { chargeGrowth } from "./growth_by_token.ts";
import { FULL_INSTANCE_WEIGHT, MAX_CHANGE_BYTES, MAX_KEYS, MAX_LEASE_BYTES } from "./limits.ts";
import { isLong, keepResult } from "./long_results.ts";
import type { Commit, Operation, Outcome, Policy } from "./operations.ts";
import { type Refusal, REFUSALS } from "./refusals.ts";
import { changeBytes, jsonBytesOf, OVERHEAD_BYTES } from "./rows/changes.ts";
import { attributesOf } from "./rows/row.ts";
import type { Provisional, Store } from "./store.ts";
import { runSteps, writeKey } from "./transactions.ts";
import { changeRange, refusalOfOperation } from "./closed_ranges.ts";

/** Undoing more keys than this counts towards a full instance. */
const FREE_ROLLBACK_KEYS = 16;
/** Long results may fill this share of the limit on leases, so that they cannot take the space that locks need. */
const MAX_RESULT_SHARE = 0.75;
const NO_EXCEPTIONS: Policy = {};

/** The size of the store before an operation. */
type Size = Readonly<{ rowBytes: number; leaseBytes: number; keys: number }>;

/** The outcome of an operation, and whether its writes have taken effect. A failed call may have both. */
export type Effect = Readonly<{ outcome: Outcome & { kind: "applied" | "refused" }; isCommitted: boolean }>;

/** Applies an operation under this revision, as a whole or not at all. */
export function applyOperation(store: Store, operation: Operation, revision: number, quota: number): Effect {
  const { rows, leases } = store.contents;
  const range = operation.kind === "transaction" ? operation.range : undefined;
  // This precedes the measurement, so that a full store can be closed.
  const obstacle = (range && changeRange(store, range, revision)) ?? refusalOfOperation(store, operation);
  const before = { rowBytes: rows.bytes, leaseBytes: leases.bytes, keys: rows.size };
  const policy = ("policy" in operation && operation.policy) || NO_EXCEPTIONS;
  let refusal = obstacle ?? change(store, operation, revision, policy);
  if (refusal === null) {
    if (leases.size > 0) store.endEmptyLeases();
    const provisional = store.provisional();
    refusal = exceededLimit(store, before, provisional, policy, quota);
    if (refusal === null) {
      chargeGrowth(store, operation, rows.bytes - before.rowBytes);
      store.commit(revision, provisional);
    }
  }
  if (refusal !== null) rollBack(store, operation);
  store.contents.assertSizes();
  if (refusal !== null) return { outcome: { kind: "refused", ...refusal }, isCommitted: false };
  if (operation.kind === "commit") {
    const { failure, result } = operation;
    if (failure !== undefined) return { outcome: { kind: "refused", ...failure }, isCommitted: true };
    if (result !== undefined) return { outcome: { kind: "applied", result, revision }, isCommitted: true };
  }
  return { outcome: { kind: "applied", revision }, isCommitted: true };
}

/** Makes the operation's changes provisionally. Returns why it is refused, or `null`. */
function change(store: Store, operation: Operation, revision: number, policy: Policy): Refusal | null {
  switch (operation.kind) {
    case "put":
      return unmetExpectation(operation, store) ??
        writeKey({ store, revision, policy }, operation.key, operation.value);
    case "transaction": {
      const refusal = runSteps({ store, revision, policy }, operation.steps);
      store.coalesce();
      return refusal;
    }
    case "commit": {
      const { session, result } = operation;
      writeParts(store, operation, revision);
      const growth = session !== undefined && isLong(result) ? keepResult(store, session[1], result, revision) : 0;
      return growth > 0 && store.leases.bytes > MAX_RESULT_SHARE * MAX_LEASE_BYTES ? REFUSALS.resultsFull() : null;
    }
    case "quota":
      // `ChainState` has the quota.
      return null;
    case "rejection":
      return operation.refusal;
  }
}

/** The writes after the last part get the commit's own revision. */
function writeParts(store: Store, { writes, partEnds = [] }: Commit, revision: number): void {
  let part = 0;
  writes.forEach(([key, value], index) => {
    while (part < partEnds.length && index >= partEnds[part]!) part++;
    store.write(key, value, revision - partEnds.length + part);
  });
}

/** Undoes the provisional changes, and counts that work towards a full instance. */
export function rollBack(store: Store, { kind }: Operation): void {
  const { rows, leases } = store;
  const count = rows.replaced.length + leases.replaced.length;
  if (count > FREE_ROLLBACK_KEYS) store.wastedWeight += count * OVERHEAD_BYTES;
  // A short transaction can delete large values, which are measured and hashed again when they return.
  for (const { old } of kind === "put" ? [] : rows.replaced) store.wastedWeight += old?.[1].length ?? 0;
  store.rollBack();
}

/**
 * Returns which limit the provisional changes exceed. Only growth is refused, so renewals, releases and deletions
 * succeed in a full store.
 */
export function exceededLimit(
  store: Store,
  before: Size,
  { changes, weight }: Provisional,
  { reserveBytes = 0, reserveKeys = 0 }: Policy,
  quota: number,
): Refusal | null {
  const { rows, leases, bytes } = store.contents;
  if (bytes > quota + reserveBytes && (rows.bytes > before.rowBytes || store.mayDelayMoreKeys())) {
    return REFUSALS.valuesFull(bytes, quota + Math.min(reserveBytes, 0));
  }
  if (leases.bytes > Math.max(before.leaseBytes, MAX_LEASE_BYTES)) {
    return REFUSALS.leasesFull(leases.bytes, MAX_LEASE_BYTES);
  }
  if (rows.size > Math.max(before.keys, MAX_KEYS + reserveKeys)) {
    return REFUSALS.tooManyKeys(rows.size, MAX_KEYS + Math.min(reserveKeys, 0));
  }
  if (jsonBytesOf(changes, weight) > MAX_CHANGE_BYTES) return REFUSALS.tooManyChanges(MAX_CHANGE_BYTES);
  // The end of a lease cannot be refused, so the size of its keys is limited now.
  for (const { item } of leases.size === 0 ? [] : rows.replaced) {
    const id = attributesOf(item).lease;
    if (id === undefined || store.contents.leasedBytes(id) <= MAX_CHANGE_BYTES) continue;
    return REFUSALS.leaseTooLarge(id, MAX_CHANGE_BYTES);
  }
  return null;
}

/**
 * Whether the instance can take no more operations. Those that fail count too, or a batch of them could block every
 * node for seconds.
 */
export function isInstanceFull({ entryWeight, wastedWeight }: Store): boolean {
  return entryWeight + wastedWeight >= FULL_INSTANCE_WEIGHT;
}

/** Ends the leases and lock delays that have not been renewed since a node found them overdue. */
export function applyExpiry(
  store: Store,
  expired: readonly (readonly [lease: string, revision: number])[],
  revision: number,
): void {
  let weight = 0;
  for (const [id, timedRevision] of expired) {
    const lease = store.leases.get(id);
    if (lease?.revision !== timedRevision) continue;
    // The remaining leases stay overdue, and a node proposes their expiry again.
    if (store.entryWeight + weight >= FULL_INSTANCE_WEIGHT) break;
    weight += store.contents.leasedBytes(id) + changeBytes(lease);
    if (lease.delayedKeys === undefined) store.endLease(lease, revision);
    else store.leases.set(id, undefined);
  }
  store.commit(revision);
  store.contents.assertSizes();
}
