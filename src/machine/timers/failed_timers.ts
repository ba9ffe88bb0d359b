// A timer that has failed keeps its ID, and moves to `FAILED_PREFIX`. Only an operator runs it again.
import type { Write } from "../../store/entry.ts";
import { tryParse } from "../../common/json.ts";
import { MAX_KEYS } from "../../store/limits.ts";
import type { Contents } from "../../store/rows/contents.ts";
import type { Reclaimable, StoreLimits } from "../../store/writer.ts";
import type { Item, Keys } from "../program.ts";
import { DROPPED_KEY, failedKeyOf } from "./timer_rows.ts";
import { TIMER_PREFIX } from "../../store/machine_keys.ts";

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

/** Returns the write that counts a dropped row. Only `usesOldRules` needs it. */
export function countDropped(keys: Keys): Write {
  return [DROPPED_KEY, String(droppedIn(keys.get(DROPPED_KEY)) + 1)];
}

/** Returns how much of the space of failed timers counts as free with `usesOldRules`. */
export function reclaimableIn({ failedTimers }: Contents, { quota }: StoreLimits): Reclaimable {
  return {
    bytes: Math.min(failedTimers.bytes, Math.floor(quota / 10)),
    keys: Math.min(failedTimers.count, Math.floor(MAX_KEYS / 10)),
  };
}
