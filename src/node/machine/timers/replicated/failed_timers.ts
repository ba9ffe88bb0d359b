// A timer that has failed keeps its ID, and moves to `FAILED_PREFIX`. Only an operator runs it again.
import type { Write } from "../../../state/entry.ts";
import { tryParse } from "../../../state/json.ts";
import { MAX_KEYS } from "../../../state/limits.ts";
import type { Contents } from "../../../state/store/contents.ts";
import { rowBytes } from "../../../state/store/row.ts";
import type { Reclaimable, StoreLimits } from "../../../state/store/writer.ts";
import type { Item, Keys } from "../../replicated/program.ts";
import { DROPPED_KEY, failedKeyOf, pageOf } from "./timer_rows.ts";
import { FAILED_PREFIX, TIMER_PREFIX } from "../../../state/machine_keys.ts";

/** This many bytes of failed timers are kept even in a full store, so that the latest errors can be read. */
const MIN_KEPT_BYTES = 2_000;

/** Returns the row that replaces the row of a timer. */
export function failedRow([key, call]: Item, now: number, error: string): Write {
  const value = JSON.stringify({ call: tryParse(call), failed_at: now, error });
  const id = key.slice(TIMER_PREFIX.length);
  return [failedKeyOf(id), value];
}

/** Reads the value of `DROPPED_KEY`. A restore can write any text there. */
export function droppedIn(value: string | null | undefined): number {
  return /^\d{1,15}$/.test(value ?? "") ? Number(value) : 0;
}

/** Returns the write that adds to the number of dropped rows. */
export function countDropped(keys: Keys, count: number): Write {
  return [DROPPED_KEY, String(droppedIn(keys.get(DROPPED_KEY)) + count)];
}

function maxShareOf(limit: number): number {
  return Math.floor(limit / 10);
}

/**
 * Returns how much of the space of failed timers a write may count as free. The amount is capped, because those timers
 * are dropped only after the write.
 */
export function reclaimableIn({ failedTimers }: Contents, { quota }: StoreLimits): Reclaimable {
  return {
    bytes: Math.min(failedTimers.bytes, maxShareOf(quota)),
    keys: Math.min(failedTimers.count, maxShareOf(MAX_KEYS)),
  };
}

/**
 * Returns how much of a limit the failed timers may use: half of what the other keys leave free, or `minimum` if that
 * is more, but never more than `maxShareOf(limit)`.
 */
function allowance(limit: number, usedByOthers: number, minimum: number): number {
  return Math.min(maxShareOf(limit), Math.max((limit - usedByOthers) / 2, minimum));
}

/** Returns how many of the oldest failed timers to drop next. That is at most a page. */
export function excessFailures({ failedTimers, rows, bytes }: Contents, quota: number): number {
  const excessCount = failedTimers.count - allowance(MAX_KEYS, rows.size - failedTimers.count, 1);
  let excessBytes = failedTimers.bytes - allowance(quota, bytes - failedTimers.bytes, MIN_KEPT_BYTES);
  if (excessCount <= 0 && excessBytes <= 0) return 0;
  let count = 0;
  for (const row of pageOf(rows.from(FAILED_PREFIX))) {
    excessBytes -= rowBytes(row);
    if (++count >= excessCount && excessBytes <= 0) break;
  }
  return count;
}

export function dropFailures(keys: Keys, count: number): void {
  const oldest = keys.scan(FAILED_PREFIX, (key) => key.startsWith(FAILED_PREFIX), count);
  for (const [key] of oldest) keys.set(key, null);
  keys.set(...countDropped(keys, oldest.length));
}
