// Checks the conditions of plain writes and of steps.
import { ALL_VALUES } from "./limits.ts";
import { type FailedStep, type Refusal, REFUSALS, STEP_FAILURES } from "./refusals.ts";
import type { Command } from "./state_machine.ts";
import { attributesOf, isElectionFlags } from "./rows/row.ts";
import { type KeyConditions, revisionOf, type Row } from "./steps.ts";
import type { Store } from "./store.ts";
import type { Writer } from "./writer.ts";

/** Returns why a plain write is refused, or `null`. */
export function commandRefusal({ key = "", expect, expectInstance }: Command, store: Store): Refusal | null {
  if (key === ALL_VALUES) return REFUSALS.reservedKey(key);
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

/** Whether a write with these flags would replace the holder of an election, or the record of a job, with data. */
export function overwritesElection({ store, limits }: Writer, key: string, flags: string | undefined): boolean {
  return isElectionFlags(attributesOf(store.rows.get(key)).flags) && !isElectionFlags(flags) && !limits.usesOldRules;
}

/** Returns why no other lease than `holder` can acquire a key, or `null`. */
export function lockFailure(key: string, holder: string | undefined, store: Store): FailedStep | null {
  if (holder !== undefined) return STEP_FAILURES.held(key, holder);
  return store.isDelayed(key) ? STEP_FAILURES.delayed(key) : null;
}
