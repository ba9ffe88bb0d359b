// Keeps conflicting updates out of one entry (C5 in safety.md).
import { isConditional, lockFailure, unmetCondition, unmetExpectation } from "../../store/conditions.ts";
import { RESERVED_PREFIX } from "../../store/limits.ts";
import { stepsOf, type Update } from "../../store/operations.ts";
import { attributesOf, pickContent, rowBytes, storedBytes } from "../../store/rows/row.ts";
import { revisionOf, type Step } from "../../store/steps.ts";
import type { Store } from "../../store/store.ts";

/** The keys that a client's own write may read or change, whatever the state is. */
interface Footprint {
  readonly keys: readonly string[];
  /** Those of `keys` that it may set or delete. It only checks the others. */
  readonly written: readonly string[];
  /** The empty prefix covers every key. */
  readonly prefixes: readonly string[];
}

export function footprintOf(update: Update): Footprint {
  const keys: string[] = [];
  const written: string[] = [];
  const prefixes: string[] = [];
  for (const step of stepsOf(update)) {
    // Only the state knows the keys of a lease.
    if (step.op === "revoke") prefixes.push("");
    if (!("key" in step)) continue;
    const isPrefix = step.op === "delete" && step.prefix;
    (isPrefix ? prefixes : keys).push(step.key);
    if (!isPrefix && step.op !== "check") written.push(step.key);
  }
  return { keys, written, prefixes };
}

/**
 * Decides which updates may share an entry.
 *
 * No update may change a key after a conditional update of it. So each key's fencing tokens, which are instance
 * numbers, rise strictly, and a client whose condition has failed misses no change if it watches from the next
 * instance.
 *
 * Updates that are sure to fail change nothing, so the losers of a race are batched. So are those that only check a
 * key, such as the writes that one lock guards.
 */
export class ClosedKeys {
  /** Whether no further update may follow. */
  areAllClosed = false;
  readonly #toWrites = new Set<string>();
  readonly #toChecks = new Set<string>();

  /** Without a `forecast`, every update may succeed. */
  constructor(private readonly forecast: Forecast | null) {}

  /** Adds the entry's next update. Returns `false` if it must wait for a later entry. */
  admit(update: Update): boolean {
    if (this.areAllClosed) return false;
    const footprint = footprintOf(update);
    const { keys, written, prefixes } = footprint;
    const hasCondition = isConditional(update);
    if (!hasCondition || !this.forecast?.isSureToFail(update)) {
      // An update that must wait counts too, so that one that depends on it does not overtake it and fail.
      this.forecast?.add(update, footprint);
      if (written.some((key) => this.#toWrites.has(key)) || keys.some((key) => this.#toChecks.has(key))) return false;
      if (prefixes.some((prefix) => [...this.#toWrites].some((key) => key.startsWith(prefix)))) return false;
    }
    if (!hasCondition) return true;
    this.areAllClosed = prefixes.length > 0;
    for (const key of keys) this.#toWrites.add(key);
    for (const key of written) this.#toChecks.add(key);
    return true;
  }
}

/**
 * Tells a proposer which conditional updates of its entry are sure to fail. The replicas still check
 * every condition themselves.
 *
 * A forecast holds only for the instance to which `store` belongs. It makes no assumption about the outcome of earlier
 * updates, so any of them may be dropped or fail. Expiries do not matter, because they follow the updates.
 */
export class Forecast {
  /** The keys and prefixes that earlier updates may change. Commands and timers can be put anywhere in the entry. */
  readonly #keys = new Set<string>();
  readonly #prefixes = [RESERVED_PREFIX];
  /** The leases that may exist by now, besides those in the store. */
  readonly #grantedLeases = new Set<string>();
  /** The holder of each lock whose release is pending. It is found only once a contender asks. */
  #releases: Map<string, string> | undefined;

  constructor(private readonly store: Store) {}

  /** Call this for each update of the entry that may succeed. */
  add(update: Update, { written, prefixes }: Footprint): void {
    for (const key of written) this.#keys.add(key);
    this.#prefixes.push(...prefixes);
    for (const step of stepsOf(update)) if (step.op === "grant") this.#grantedLeases.add(step.lease);
  }

  /** Returns whether the update fails after those that were added, whatever becomes of them. */
  isSureToFail(update: Update): boolean {
    if (update.kind === "put") return !this.#mayChange(update.key) && unmetExpectation(update, this.store) !== null;
    // Each step also sees what the earlier steps of its own transaction have done.
    const written = new Set<string>();
    for (const step of stepsOf(update)) {
      if (step.op === "revoke" || (step.op === "delete" && step.prefix)) return false;
      if (step.op === "grant") this.#grantedLeases.add(step.lease);
      if (!("key" in step)) continue;
      if (!written.has(step.key) && this.#stepFails(step)) return true;
      if (step.op !== "check") written.add(step.key);
    }
    return false;
  }

  /**
   * Returns whether the update asks for a lock whose release is among the `pending` updates. If it went first, it would
   * fail, and delay the release by an entry. If it waits, it may get the lock.
   */
  awaitsRelease(update: Update, pending: ReadonlyMap<string, { readonly update: Update }>): boolean {
    for (const step of stepsOf(update)) {
      if (step.op !== "set" || !step.acquire) continue;
      this.#releases ??= new Map(pending.values().flatMap(({ update }) => this.#releasedBy(update)));
      const holder = this.#releases.get(step.key);
      if (holder !== undefined && holder !== step.lease) return true;
    }
    return false;
  }

  /**
   * A release does not count if its conditions fail, or if it enlarges the row, which a full store refuses. Otherwise
   * retry loops could keep the contenders from their answers. Nor does one with a predecessor, which may be
   * one of the contenders.
   */
  #releasedBy(update: Update): (readonly [key: string, holder: string])[] {
    const steps = stepsOf(update);
    const step = steps.length === 1 ? steps[0]! : undefined;
    const detaches = step?.op === "delete" || (step?.op === "set" && step.lease === undefined && !step.keepLease);
    if (!detaches || step.ifLease === undefined || "after" in update) return [];
    const row = this.store.rows.get(step.key);
    if (row === undefined || unmetCondition(step, row) !== null) return [];
    if (step.op === "set") {
      const { lockIndex = 0 } = attributesOf(row);
      if (storedBytes(step.key, step.value, { ...pickContent(step), lockIndex }) > rowBytes(row)) return [];
    }
    return [[step.key, step.ifLease]];
  }

  #stepFails(step: Extract<Step, { key: string }>): boolean {
    const { store } = this;
    const row = store.rows.get(step.key);
    // No write brings an old revision back.
    if (row !== undefined && step.ifRevision && step.ifRevision < revisionOf(row)) return true;
    if (this.#mayChange(step.key)) return false;
    if (unmetCondition(step, row) !== null) return true;
    if (step.op !== "set" || step.lease === undefined || step.keepLease) return false;
    if (store.lease(step.lease) === undefined && !this.#grantedLeases.has(step.lease)) return true;
    const holder = attributesOf(row).lease;
    return step.acquire === true && holder !== step.lease && lockFailure(step.key, holder, store) !== null;
  }

  #mayChange(key: string): boolean {
    return this.#keys.has(key) || this.#prefixes.some((prefix) => key.startsWith(prefix));
  }
}
