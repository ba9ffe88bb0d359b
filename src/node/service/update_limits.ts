import { batchCommand, isBatchCommand } from "../state/calls.ts";
import type { Update } from "../state/entry.ts";
import { footprintOf } from "../state/footprint.ts";
import { keyError, MAX_SHORT_KEY_UNITS, MAX_TRANSACTION_BYTES, stepsTooLarge, tooLarge } from "../state/limits.ts";
import type { ChainView } from "./chain_view.ts";

export const BAD_BATCH = `a batch has the value ${batchCommand("SERIES")}, a session, and no other field`;

export function isPlainBatch({ value, session: _session, batch: _batch, ...others }: Update): boolean {
  return isBatchCommand(value) && Object.keys(others).length === 0;
}

/** Explains why the cluster cannot take an update of this size; `null` if it can. */
export function sizeError({ state: { quota, rules } }: ChainView, update: Update, bytes: number): string | null {
  const isTransaction = update.steps !== undefined;
  if (quota !== undefined) return isTransaction ? stepsTooLarge(update.steps, bytes) : tooLarge(bytes);
  const { keys, prefixes } = footprintOf(update);
  const longKey = [...keys, ...prefixes].find((key) => key.length > MAX_SHORT_KEY_UNITS);
  if (longKey !== undefined) return keyError(longKey, MAX_SHORT_KEY_UNITS);
  return tooLarge(bytes, isTransaction ? MAX_TRANSACTION_BYTES : rules.maxCommandBytes, isTransaction);
}
