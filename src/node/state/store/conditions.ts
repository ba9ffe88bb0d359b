// Checks the conditions of plain writes and of steps.
import { ALL_VALUES } from "../limits.ts";
import { type FailedStep, type Refusal, REFUSALS, STEP_FAILURES } from "../refusals.ts";
import type { Command, StateMachine } from "../state_machine.ts";
import { attributesOf } from "./row.ts";
import { type KeyConditions, revisionOf, type Row } from "./steps.ts";
import type { Store } from "./store.ts";

/**
 * Returns why a plain write is refused, or `null`. If `machine` is given, conditions use what it reads instead of the
 * stored row.
 */
export function commandRefusal(
  { key = "", expect, expectInstance }: Command,
  store: Store,
  machine?: Required<Pick<StateMachine, "read" | "decidedBy">>,
): Refusal | null {
  if (key === ALL_VALUES) return REFUSALS.reservedKey(key);
  if (expect !== undefined) {
    const row = store.rows.get(key);
    if (attributesOf(row).binary) return REFUSALS.binaryValue(expect);
    const value = machine ? machine.read(key) : row?.[1] ?? null;
    if (expect !== value) return REFUSALS.otherValue(value, expect);
  }
  if (expectInstance === undefined) return null;
  const decidedBy = machine ? machine.decidedBy(key) : store.rows.get(key)?.[2] ?? null;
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
  // A subclass may have brought back a row whose lease has ended.
  if (holder !== undefined && store.lease(holder) !== undefined) return STEP_FAILURES.held(key, holder);
  return store.isDelayed(key) ? STEP_FAILURES.delayed(key) : null;
}
