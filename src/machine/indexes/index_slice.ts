import type { CallGuard } from "../run/call_guard.ts";
import { fnv1a } from "../../common/hash.ts";
import type { TimeLimit } from "../run/time_limit.ts";
import type { DerivedIndex, DueItem } from "./derived_index.ts";

/** No further item starts after this time. Committing the slice takes about as long again. */
const SLICE_MS = 10;

export type IndexBatch = Readonly<{ index: DerivedIndex; items: readonly DueItem[]; repaired?: string | undefined }>;
/** The item at which a slice has stopped, because it has exceeded the time limit, or has crashed the process before. */
export type Culprit = Readonly<{ index: DerivedIndex; key: string; cause: "overlong" | "fatal" }>;

/** Computes entries with the protections that calls have: a time limit, and the guard's record of crashes. */
export function computeSlice(
  batches: readonly IndexBatch[],
  limitMs: number,
  timeLimit: TimeLimit,
  guard: CallGuard | undefined,
): Readonly<{ tookMs: number; culprit: Culprit | null }> {
  const calls = batches.map((batch) => guard ? callsOf(batch, guard) : []);
  guard?.announce("index", calls.flat(), limitMs + SLICE_MS);
  let culprit: Culprit | null = null;
  const tookMs = timeLimit.run(limitMs + SLICE_MS, (elapsedMs) => {
    let hasStarted = false;
    for (const [number, { index, items, repaired }] of batches.entries()) {
      index.compute(items, (position) => {
        if (hasStarted && (elapsedMs() >= SLICE_MS || guard?.isOnTrial)) return false;
        const call = calls[number]![position] ?? calls[number]![0]!;
        const { key, row } = items[position]!;
        // Only a refusal of this particular item counts. The guard may also suspend the index's name, but obeying that
        // would stop the items that a repair has made harmless too.
        const isFatal = row && key !== repaired && guard?.refusalOf("index", call) && !guard.isSuspended("index", call);
        culprit = { index, key, cause: isFatal ? "fatal" : "overlong" };
        if (isFatal) return false;
        guard?.starts("index", call);
        return hasStarted = true;
      });
      if (culprit?.cause === "fatal") return;
      culprit = null;
    }
  });
  return { tookMs: Math.min(tookMs, limitMs), culprit };
}

/**
 * Naming each item to the guard costs more than checking it, so a check is a single call until a crash has made
 * something a suspect.
 */
function callsOf({ index, items }: IndexBatch, guard: CallGuard): string[] {
  if (index.isCheck && !guard.hasSuspects) return [`["${index.definition.name}"]`];
  return items.map((item) => itemCallOf(index, item));
}

/**
 * Each item is a separate call, so that the guard can tell which one has crashed the process. The call omits the item's
 * value, because peers may keep changing that, and the guard would not recognize the call again.
 */
function itemCallOf({ definition: { name, prefix } }: DerivedIndex, { key }: DueItem): string {
  return `["${name}",${fnv1a(key.slice(prefix.length))}]`;
}
