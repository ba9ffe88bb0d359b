// Checks the conditions of puts and of steps.
import { type FailedStep, type Refusal, REFUSALS, STEP_FAILURES } from "./refusals.ts";
import { type Invocation, type Operation, type Put, stepsOf } from "./operations.ts";
import { attributesOf } from "./rows/row.ts";
import { type KeyConditions, revisionOf, type Row } from "./steps.ts";
import type { Store } from "./store.ts";

/** Returns whether it has a condition on a key, so that its instance may serve as a fencing token. */
export function isConditional(item: Operation | Invocation): boolean {
  if (item.kind === "put") return item.expect !== undefined || item.expectInstance !== undefined;
  return stepsOf(item).some((step) =>
    "key" in step &&
    ((step.ifRevision ?? step.ifValue ?? step.ifExists ?? step.ifLease) !== undefined ||
      (step.op === "set" && step.acquire === true))
  );
}

/** Returns the condition of a put that does not hold, or `null`. */
export function unmetExpectation({ key, expect, expectInstance }: Put, store: Store): Refusal | null {
  if (expect !== undefined) {
    const row = store.rows.get(key);
    if (attributesOf(row).binary) return REFUSALS.binaryValue(expect);
    const value = row?.[1] ?? null;
    if (expect !== value) return REFUSALS.otherValue(value, expect);
  }
  if (expectInstance === undefined) return null;
  const decidedBy = store.decidedBy(key);
  return expectInstance === decidedBy ? null : REFUSALS.otherInstance(decidedBy, expectInstance);
}

/** Returns the first condition of a step that the key's row does not meet, or `null`. */
export function unmetCondition(
  step: KeyConditions & { readonly key: string },
  row: Row | undefined,
): FailedStep | null {
  const { key, ifRevision, ifValue, ifExists, ifLease } = step;
  if (row === undefined) {
    const isNeeded = ifRevision || ifExists || ifValue !== undefined || ifLease !== undefined;
    return isNeeded ? STEP_FAILURES.missing(key) : null;
  }
  if (ifExists === false || ifRevision === 0) return STEP_FAILURES.exists(key);
  if (ifRevision && ifRevision !== revisionOf(row)) {
    return STEP_FAILURES.otherRevision(key, revisionOf(row), ifRevision);
  }
  if (ifValue !== undefined && (attributesOf(row).binary || ifValue !== row[1])) return STEP_FAILURES.otherValue(key);
  return ifLease === undefined || ifLease === attributesOf(row).lease ? null : STEP_FAILURES.otherLease(key, ifLease);
}

/** Returns why no other lease than `holder` can acquire a key, or `null`. */
export function lockFailure(key: string, holder: string | undefined, store: Store): FailedStep | null {
  if (holder !== undefined) return STEP_FAILURES.held(key, holder);
  return store.isDelayed(key) ? STEP_FAILURES.delayed(key) : null;
}
