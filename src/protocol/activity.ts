// What a state machine is doing, for the metrics and `/status`. It is not part of the node's status, which must fit in
// a datagram.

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

// How many of a machine's timers and actions are in each state. The names are those of the JSON output.

export const BACKLOG_STATES = ["pending", "waiting", "running", "failed"] as const;
/** Stands for the actions whose names a caller may not see. */
export const OTHER_ACTIONS = "(other)";

/** `waiting_ms` is how long the oldest waiting one has been due. */
export type Backlog = Readonly<Record<typeof BACKLOG_STATES[number] | "waiting_ms", number>>;

export interface ActionBacklog extends Backlog {
  readonly name: string;
  /** How many of the pending, waiting and running ones have had a failed attempt. */
  readonly retrying: number;
  /** The most attempts that have failed for one of those. */
  readonly failed_attempts: number;
}

export interface Backlogs {
  readonly timers: Backlog;
  readonly actions: readonly ActionBacklog[];
  /** The actions that a restore has held. They are in no other count. */
  readonly held: number;
}

/** Combines all actions into one entry. */
export function withoutNames(backlogs: Backlogs): Backlogs {
  const { actions } = backlogs;
  if (actions.length === 0) return backlogs;
  const sum = (state: keyof Backlog | "retrying"): number => actions.reduce((sum, action) => sum + action[state], 0);
  const other: ActionBacklog = {
    name: OTHER_ACTIONS,
    ...{ pending: sum("pending"), waiting: sum("waiting"), running: sum("running"), failed: sum("failed") },
    waiting_ms: Math.max(...actions.map(({ waiting_ms }) => waiting_ms)),
    retrying: sum("retrying"),
    failed_attempts: Math.max(...actions.map(({ failed_attempts }) => failed_attempts)),
  };
  return { ...backlogs, actions: [other] };
}
