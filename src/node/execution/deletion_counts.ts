// Counts the keys that a transaction has deleted. The count comes from the history, so it adds nothing to the
// replicated state.
import { type InstanceChanges, isKeyChange } from "../../store/rows/changes.ts";
import type { History } from "../../store/rows/history.ts";
import { instanceOf, revisionOf } from "../../store/steps.ts";

/** The counts of an instance by revision, so that a batch of deletions needs only one pass. */
let last: { readonly record: InstanceChanges; readonly counts: ReadonlyMap<number, number> } | undefined;

/**
 * Returns how many keys the update with this revision has deleted; `undefined` if the history does not reach back to
 * it.
 */
export function deletedCountOf(history: History, revision: number): number | undefined {
  const instanceNumber = instanceOf(revision);
  if (history.from(Infinity) > instanceNumber) return undefined;
  const [record] = history.since(instanceNumber).next().value ?? [];
  if (record?.[0] !== instanceNumber) return 0;
  if (last?.record !== record) last = { record, counts: countsOf(record) };
  return last.counts.get(revision) ?? 0;
}

function countsOf([, changes]: InstanceChanges): Map<number, number> {
  const counts = new Map<number, number>();
  for (const change of changes) {
    if (!isKeyChange(change) || change[1] !== null) continue;
    const revision = revisionOf(change);
    counts.set(revision, (counts.get(revision) ?? 0) + 1);
  }
  return counts;
}
