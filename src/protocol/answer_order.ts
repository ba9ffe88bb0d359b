// Orders the answers of a live query across nodes, which may lag, and may differ in their clocks and their code.
import { fnv1a } from "../common/hash.ts";
import { addText } from "../store/rows/digest.ts";
import type { QueryPosition } from "./requests.ts";

/** A time that is further ahead comes from a wrong clock. Waiting for it would hold up the watch for as long. */
const MAX_CLOCK_LEAD_MS = 10_000;

/** Returns 53 bits, because a collision would hide a change. */
export function hashOfAnswer(answer: string | null): number {
  return answer === null ? 0 : fnv1a(answer) * 2 ** 21 + (addText(1, answer) >>> 11);
}

/** Returns whether a run has seen an earlier state or time than another. */
export function isBehind([instanceNumber, now]: QueryPosition, [seenInstance, seenNow]: QueryPosition): boolean {
  return instanceNumber < seenInstance || (now < seenNow && seenNow - now <= MAX_CLOCK_LEAD_MS);
}

/**
 * Returns whether a run may replace the one that a client has seen. It must be strictly later, or two nodes with
 * different code would replace each other's answers for ever.
 */
export function supersedes(run: QueryPosition, seen: QueryPosition, hasReadTime: boolean): boolean {
  if (hasReadTime && run[1] < seen[1]) return false;
  return run[0] > seen[0] || (run[0] === seen[0] && run[1] > seen[1]);
}
