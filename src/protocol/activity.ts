// What a state machine is doing, for the metrics and `/status`. It is not part of the node's status, which must fit in
// a datagram.
import type { Backlogs } from "./backlogs.ts";

export const OUTCOMES = ["ok", "refusal", "argument", "bug", "unavailable"] as const;

export type CallType = "commands" | "queries";
export type Tally = Record<typeof OUTCOMES[number] | "runs" | "run_ms", number>;
export type CallReport = Readonly<Tally & { name: string }>;

export interface Activity extends Readonly<Record<CallType, readonly CallReport[]>> {
  /** `null` without collections. `overdue_ms` is the delay of the oldest timer. */
  readonly timers: Readonly<Record<"pending" | "overdue" | "overdue_ms" | "failed", number>> | null;
  /** The same, for the timers alone and for each action. */
  readonly backlogs?: Backlogs;
}
