import type { Update } from "../../store/entry.ts";
import type { Footprint } from "./footprint.ts";
import { isCommand } from "../../machine/run/call.ts";
import { MACHINE_PREFIX } from "../../store/machine_keys.ts";
import { commandRefusal, lockFailure, unmetCondition } from "../../store/conditions.ts";
import { attributesOf, pickContent, rowBytes, storedBytes } from "../../store/rows/row.ts";
import { revisionOf, type Step } from "../../store/steps.ts";
import type { Store } from "../../store/store.ts";

/** The part of `ChainState` that a forecast needs. */
type ForecastState = Readonly<{ store: Store; hasMachine: boolean }>;

/**
 * Tells a proposer which conditional updates of its entry are sure to fail (C5 in safety.md). The replicas still check
 * every condition themselves.
 *
 * A forecast holds only for the instance to which `store` belongs. It makes no assumption about the outcome of earlier
 * updates, so any of them may be dropped or fail. Expiries do not matter, because they follow the updates.
 */
export class Forecast {
  /** The keys and prefixes that earlier updates may change. Commands and timers can be put anywhere in the entry. */
  readonly #keys = new Set<string>();
  readonly #prefixes = [MACHINE_PREFIX];
  /** The leases that may exist by now, besides those in the store. */
  readonly #grantedLeases = new Set<string>();
  /** The holder of each lock whose release is pending. It is found only once a contender asks. */
  #releases: Map<string, string> | undefined;

  constructor(private readonly store: Store, private readonly hasCommands: boolean) {}

  static of({ store, hasMachine }: ForecastState): Forecast {
    return new this(store, hasMachine);
  }

  /** Call this for each update of the entry that may succeed. */
  add({ steps }: Update, { written, prefixes }: Footprint): void {
    for (const key of written) this.#keys.add(key);
    this.#prefixes.push(...prefixes);
    for (const step of steps ?? []) if (step.op === "grant") this.#grantedLeases.add(step.lease);
  }

  /** Returns whether the update fails after those that were added, whatever becomes of them. */
  isSureToFail(update: Update): boolean {
    const { key = "", steps } = update;
    if (this.hasCommands && isCommand(update)) return false;
    if (steps === undefined) return !this.#mayChange(key) && commandRefusal(update, this.store) !== null;
    // Each step also sees what the earlier steps of its own transaction have done.
    const written = new Set<string>();
    for (const step of steps) {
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
  awaitsRelease({ steps }: Update, pending: ReadonlyMap<string, { readonly update: Update }>): boolean {
    for (const step of steps ?? []) {
      if (step.op !== "set" || !step.acquire) continue;
      this.#releases ??= new Map(pending.values().flatMap(({ update }) => this.#releasedBy(update)));
      const holder = this.#releases.get(step.key);
      if (holder !== undefined && holder !== step.lease) return true;
    }
    return false;
  }

  /**
   * A release does not count if its conditions fail, or if it enlarges the row, which a full store refuses. Otherwise
   * retry loops could keep the contenders from their answers.
   */
  #releasedBy({ steps }: Update): (readonly [key: string, holder: string])[] {
    const step = steps?.length === 1 ? steps[0]! : undefined;
    const detaches = step?.op === "delete" || (step?.op === "set" && step.lease === undefined && !step.keepLease);
    if (!detaches || step.ifLease === undefined) return [];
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
