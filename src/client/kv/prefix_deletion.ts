// Deletes more keys than one update may change.
import { withoutFailedStep } from "../../protocol/result_text.ts";
import type { CallOptions } from "../api/options.ts";
import type { KvListOptions, KvPage, KvReadOutcome, KvStep, KvWriteOutcome } from "./types.ts";

interface Keys {
  list(prefix: string, options: KvListOptions): Promise<KvReadOutcome<KvPage>>;
  txn(steps: readonly KvStep[], options: CallOptions): Promise<KvWriteOutcome>;
}

/**
 * Keeps each batch small, so that applying it blocks the nodes only briefly. With long keys, the size of a page is the
 * limit.
 */
const BATCH_KEYS = 1000;
/** Clients that keep writing could otherwise keep the deletion going forever. */
const MAX_PASSES = 3;

/** Removes the number of the failed step, for a caller who has not written the steps. */
export function withoutStep(outcome: KvWriteOutcome): KvWriteOutcome {
  if (outcome.outcome !== "not_chosen") return outcome;
  const { failedStep, reason, ...rest } = outcome;
  return { ...rest, reason: failedStep === undefined ? reason : withoutFailedStep(reason) };
}

/** Unlike `kv.delete`, this accepts the empty prefix. */
export async function deleteAtomically(kv: Keys, prefix: string, options: CallOptions): Promise<KvWriteOutcome> {
  return withoutStep(await kv.txn([{ op: "delete", key: prefix, prefix: true }], options));
}

/**
 * Deletes a prefix: atomically if possible, and otherwise in batches. The last update deletes the prefix as a whole, so
 * it is empty at the returned revision, and `deletedCount` covers all updates. `onBatch` receives the number of keys in
 * the batches so far.
 */
export async function deleteInBatches(
  kv: Keys,
  prefix: string,
  options: CallOptions,
  onBatch: (deleted: number) => void = () => {},
): Promise<KvWriteOutcome> {
  let deleted = 0;
  // The sum of the nodes' counts, which is below `deleted` if another client deleted some keys first. It is NaN if a
  // count is missing.
  let exactCount = 0;
  // A failure partway is reported as `unknown`, because `not_chosen` would promise that nothing has changed.
  const interrupted = ({ reason }: { readonly reason: string }): KvWriteOutcome => ({
    outcome: "unknown",
    reason: `stopped after deleting ${deleted} keys: ${reason}; repeat the deletion for the others`,
    node: null,
  });
  for (let pass = 0;; pass++) {
    const whole = await deleteAtomically(kv, prefix, options);
    if (whole.outcome === "chosen") {
      const { deletedCount = NaN, ...rest } = whole;
      exactCount += deletedCount;
      return Number.isNaN(exactCount) ? rest : { ...rest, deletedCount: exactCount };
    }
    const isTooLarge = whole.outcome === "not_chosen" && whole.cause === "too_large";
    if (!isTooLarge || pass === MAX_PASSES) return deleted === 0 ? whole : interrupted(whole);
    for (let cursor: { after?: string } | null = {}; cursor !== null;) {
      const page = await kv.list(prefix, { ...options, ...cursor, keysOnly: true, limit: BATCH_KEYS, atomic: true });
      if (page.outcome !== "value") return interrupted(page);
      const keys: string[] = page.entries.map(({ key }) => key);
      const outcome = await kv.txn(keys.map((key) => ({ op: "delete", key })), options);
      if (outcome.outcome === "not_chosen" && deleted === 0) return outcome;
      if (outcome.outcome !== "chosen") return interrupted(outcome);
      exactCount += outcome.deletedCount ?? NaN;
      onBatch(deleted += keys.length);
      cursor = page.more ? { after: keys.at(-1)! } : null;
    }
  }
}
