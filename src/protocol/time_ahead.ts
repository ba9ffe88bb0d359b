// The notice about a cluster time that is ahead of the clocks, for the log, `status`, `doctor`, `/ui` and the metrics.
import type { FindingReport } from "./diagnostic.ts";

/**
 * The rate at which a cluster time that is ahead of the clocks advances. They catch up with it, even if one drifts by
 * 2.5 %.
 */
export const AHEAD_RATE = 0.95;

export type TimeAheadCode = "time_ahead";

export function timeAheadNotice(aheadMs: number): FindingReport<TimeAheadCode> {
  const lag = 1 - AHEAD_RATE;
  return {
    code: "time_ahead",
    text: `the cluster time is ${roughly(aheadMs)} ahead of the members' clocks, which will catch up in about ` +
      `${roughly(aheadMs / lag)}. Until then, a timer for a fixed date runs up to ${roughly(aheadMs)} early, ` +
      `and a delay that is added to \`now\` takes ${Math.round(100 * lag)} % longer`,
    next: "check the clocks; if they are right, wait, because the cluster time never goes back. " +
      "To start again from the right time, restore a backup into a new cluster",
  };
}

const UNITS = [["days", 86_400_000], ["hours", 3_600_000], ["minutes", 60_000]] as const;

export function roughly(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, unitMs]) => ms >= 2 * unitMs) ?? ["seconds", 1000];
  const count = Math.round(ms / unitMs);
  return `${count} ${count === 1 ? "second" : unit}`;
}
