// Stored data may have had a switch that left its timers without a version. The timers that
// existed at such a switch can be of any earlier version, so it is unknown whether they need a conversion that is added
// to `calls` later.
import { invalidArgument } from "../../store/refusals.ts";
import { revisionOf, type Row } from "../../store/steps.ts";
import { FAILED_PREFIX, LAYOUT_KEY, MACHINE_PREFIX, TIMER_PREFIX } from "../../store/machine_keys.ts";
import { parseLayout, versionIn } from "../deploys/layout.ts";
import type { DeployRecord, Item, Keys } from "../program.ts";
import { withCall, withVersion } from "./timer_rows.ts";

const REVISION_IN_ID = /\/\d+-(\d{16})-\d+$/;

/** Unlike `get`, this returns the revision too. */
export function rowIn(keys: Keys, key: string): Item | undefined {
  return keys.scan(key, (other) => other === key, 1)[0];
}

/**
 * A timer that states no version is assumed to have `timerVersion`, or else the data's version. Returns the first
 * revision from which that assumption is known to be right.
 */
export function firstKnownRevision(header: Item, { timerVersion, timersSince }: DeployRecord = {}): number {
  if (timersSince?.version === (timerVersion ?? versionIn(header[1]))) return timersSince.revision;
  // Every switch and every restore writes the header, so later timers were scheduled by the data's current version.
  return timerVersion === undefined ? revisionOf(header as Row) : Infinity;
}

/**
 * Returns whether a timer may have been scheduled before the revision `firstKnown`. The IDs of actions, results and
 * recurrences do not match `REVISION_IN_ID`. The first two state their version, and recurrences need none.
 */
export function mayPredate(row: Item, firstKnown: number): boolean {
  const scheduled = Number(REVISION_IN_ID.exec(row[0])?.[1]);
  // If the revision in the ID is later than the row's own, the timer was restored from another cluster's backup.
  return firstKnown > 0 && (scheduled < firstKnown || scheduled > revisionOf(row as Row));
}

/** Stores the version that an operator has given in those `timers` whose version is unknown. Returns their number. */
export function stateVersion(
  keys: Keys,
  timers: readonly { id: string; call: readonly unknown[] }[],
  text: string,
): number {
  const header = rowIn(keys, MACHINE_PREFIX)!;
  const newest = versionIn(header[1])!;
  if (!/^[1-9]\d*$/.test(text) || Number(text) > newest) {
    throw invalidArgument(`"version" must be the one that has scheduled the timers, from "1" to "${newest}"`);
  }
  const firstKnown = firstKnownRevision(header, parseLayout(keys.peek(LAYOUT_KEY)).deploy);
  let count = 0;
  for (const { id, call } of timers) {
    const row = rowIn(keys, TIMER_PREFIX + id) ?? rowIn(keys, FAILED_PREFIX + id);
    if (row === undefined || !mayPredate(row, firstKnown) || ![1, 2].includes(call.length)) continue;
    keys.set(row[0], withCall(row, withVersion(JSON.stringify(call), call.length > 1, Number(text))));
    count++;
  }
  return count;
}
