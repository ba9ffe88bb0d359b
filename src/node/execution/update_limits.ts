import { batchCommand, isBatchCommand } from "../../machine/run/call.ts";
import type { Update } from "../../store/entry.ts";
import { MAX_ENTRY_BYTES, stepsTooLarge, tooLarge } from "../../store/limits.ts";

export const BAD_BATCH = `a batch has the value ${batchCommand("SERIES")}, a session, and no other field`;

export function isPlainBatch({ value, session: _session, batch: _batch, ...others }: Update): boolean {
  return isBatchCommand(value) && Object.keys(others).length === 0;
}

/** Explains why the cluster cannot take an update of this size; `null` if it can. */
export function sizeError({ steps }: Update, bytes: number): string | null {
  return steps === undefined ? tooLarge(bytes) : stepsTooLarge(steps, bytes);
}

/** Returns whether the update is a short, plain write. Only such a one waits at a node that has yet to join. */
export function mayAwaitBootstrap({ steps, quota, batch }: Update, bytes: number): boolean {
  return (steps ?? quota ?? batch) === undefined && bytes <= MAX_ENTRY_BYTES;
}
