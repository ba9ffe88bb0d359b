// Closes a range of keys while a restore writes it in several transactions, so that nobody is served half of it.
//
// One row lists the closed ranges, so they are saved and transferred like any key. Every transaction of a restore
// writes that row first, which also marks its changes in the history.
import { RESERVED_PREFIX, RESTORES_KEY } from "./limits.ts";
import { type ClosedRange, type Operation, type RangeChange, stepsOf } from "./operations.ts";
import { type Refusal, REFUSALS } from "./refusals.ts";
import type { Selection } from "./rows/listing.ts";
import { attributesOf, isLockFlags, SEMAPHORE_FLAGS, usesReserve } from "./rows/row.ts";
import type { Step } from "./steps.ts";
import type { Store } from "./store.ts";

export type ReadTarget = Pick<Selection, "key"> & Partial<Pick<Selection, "prefix" | "within">>;

/** Bounds the row, which is exempt from the quota. */
const MAX_RANGES = 16;

/** Returns the ranges that have a key in common with a prefix. */
export function overlapping(ranges: readonly ClosedRange[], prefix: string): ClosedRange[] {
  return ranges.filter(([closed]) => closed.startsWith(prefix) || prefix.startsWith(closed));
}

/** Closes, keeps or opens a range provisionally. Returns why that is refused, or `null`. */
export function changeRange(store: Store, { prefix, from, to }: RangeChange, revision: number): Refusal | null {
  const ranges = store.contents.closedRanges;
  const replaced = overlapping(ranges, prefix);
  if (!from.every((id) => replaced.some((range) => range[1] === id))) return REFUSALS.restoreReplaced();
  const obstacle = replaced.find(([closed, id]) => !from.includes(id) || !closed.startsWith(prefix));
  if (obstacle !== undefined) return REFUSALS.closedRange(obstacle[0]);
  const next = ranges.filter((range) => !replaced.includes(range));
  if (to !== undefined) next.push([prefix, to]);
  if (next.length > MAX_RANGES) return REFUSALS.tooManyRestores(MAX_RANGES);
  store.write(RESTORES_KEY, next.length === 0 ? null : JSON.stringify(next), revision);
  return null;
}

/** Returns why a key or prefix may not be read now, or `null`. */
export function refusalOfRead(store: Store, target: ReadTarget): Refusal | null {
  if (store.contents.closedRanges.length === 0) return null;
  const { key, prefix = false, within } = target;
  for (const [part, isPrefix] of (prefix && within) || [[key, prefix]]) {
    const range = rangeOf(store, part, isPrefix);
    const isExempt = isPrefix ? isSemaphore(store, part) : isLock(store, part) || part === RESTORES_KEY;
    if (range !== undefined && !isExempt) return REFUSALS.closedRange(range[0]);
  }
  return null;
}

/** Returns why an operation may not be applied now, or `null`. Calls have no steps: the machine's header stops them. */
export function refusalOfOperation(store: Store, operation: Operation): Refusal | null {
  if (store.contents.closedRanges.length === 0) return null;
  const { range: own, restores = false } = operation.kind === "transaction" ? operation : {};
  for (const step of stepsOf(operation)) {
    if (!("key" in step) || (restores && step.key === RESERVED_PREFIX)) continue;
    const isPrefix = step.op === "delete" && step.prefix === true;
    const range = rangeOf(store, step.key, isPrefix);
    if (range === undefined || range[1] === own?.to) continue;
    if (isPrefix || !leavesData(store, step)) return REFUSALS.closedRange(range[0]);
  }
  return null;
}

function rangeOf({ contents: { closedRanges } }: Store, key: string, isPrefix: boolean): ClosedRange | undefined {
  return isPrefix ? overlapping(closedRanges, key)[0] : closedRanges.find(([closed]) => key.startsWith(closed));
}

/** Whether a step neither reads nor writes lasting data. Those of elections, locks and leases must go on. */
function leavesData(store: Store, step: Step & { readonly key: string }): boolean {
  // A check without conditions is only a placeholder.
  if (step.op === "check" && Object.keys(step).length === 2) return true;
  if (step.op === "set" && (usesReserve(step) || isLockFlags(step.flags))) return true;
  return (step.op !== "set" || step.keepLease === true) && isLock(store, step.key);
}

function isLock({ rows }: Store, key: string): boolean {
  const { lease, flags } = attributesOf(rows.get(key));
  return lease !== undefined || isLockFlags(flags);
}

/** The holders of a semaphore of Consul list its folder, and give up if that fails. Data there may be a mixture. */
function isSemaphore(store: Store, prefix: string): boolean {
  const { rows } = store;
  return attributesOf(rows.get(`${prefix.replace(/\/$/, "")}/.lock`)).flags === SEMAPHORE_FLAGS &&
    Iterator.from(rows.withPrefix(prefix)).every(([key]) => isLock(store, key));
}
