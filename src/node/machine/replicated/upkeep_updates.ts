// Upkeep is the work that nodes propose to maintain a machine's rows. No client sends it, and unlike a timer it has no
// row. In an entry it has a reserved key in the field `timer`, because nodes accept that field without a session.
import type { Periods } from "./program.ts";
import type { Update } from "../../state/entry.ts";

export const UPKEEP_KEY = "_machine/.upkeep";

export type UpkeepCall =
  | readonly [name: ".migrate", version: number]
  | readonly [name: ".migrate.handOver", buildId: string | null]
  | readonly [name: ".recurring", periods: Periods]
  | readonly [name: ".timers.drop", count: number]
  | readonly [name: ".indexes.drop", none: null]
  | readonly [name: ".idempotency.expire", none: null];

export type UpkeepUpdate = Update & { readonly value: string; readonly timer: typeof UPKEEP_KEY };

export function upkeepUpdate(...call: UpkeepCall): UpkeepUpdate {
  return { value: JSON.stringify(call), session: [0, "", 0], timer: UPKEEP_KEY };
}

export function isUpkeep(update: Update): boolean {
  return update.timer === UPKEEP_KEY;
}

/** Returns the key of the timer that an update runs; `undefined` for upkeep and for a client's update. */
export function timerKeyOf(update: Update): string | undefined {
  return isUpkeep(update) ? undefined : update.timer;
}
