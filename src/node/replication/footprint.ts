import type { Update } from "../../store/entry.ts";

/** The part of the store that an update may read or write. */
export interface Footprint {
  readonly keys: readonly string[];
  /** Those of `keys` that it may set or delete. It only checks the others. */
  readonly written: readonly string[];
  /** The empty prefix covers every key. */
  readonly prefixes: readonly string[];
  /** Whether the update has a condition on a key, so that its instance may serve as a fencing token. */
  readonly isConditional: boolean;
}

/** Returns what an update may touch, whatever the state is. */
export function footprintOf({ key = "", expect, expectInstance, steps }: Update): Footprint {
  if (steps === undefined) {
    const keys = [key];
    return { keys, written: keys, prefixes: [], isConditional: expect !== undefined || expectInstance !== undefined };
  }
  const keys: string[] = [];
  const written: string[] = [];
  const prefixes: string[] = [];
  let isConditional = false;
  for (const step of steps) {
    // Only the state knows the keys of a lease.
    if (step.op === "revoke") prefixes.push("");
    if (!("key" in step)) continue;
    const isPrefix = step.op === "delete" && step.prefix;
    (isPrefix ? prefixes : keys).push(step.key);
    if (!isPrefix && step.op !== "check") written.push(step.key);
    isConditional ||= (step.ifRevision ?? step.ifValue ?? step.ifExists ?? step.ifLease) !== undefined ||
      (step.op === "set" && step.acquire === true);
  }
  return { keys, written, prefixes, isConditional };
}
