// How many of a machine's timers and actions are in each state. The names are those of the JSON output.

export const BACKLOG_STATES = ["pending", "waiting", "running", "failed"] as const;

/** `waiting_ms` is how long the oldest waiting one has been due. */
export type Backlog = Readonly<Record<typeof BACKLOG_STATES[number] | "waiting_ms", number>>;

export interface Backlogs {
  readonly timers: Backlog;
  readonly actions: readonly (Backlog & { readonly name: string })[];
  /** The actions that a restore has held. They are in no other count. */
  readonly held: number;
}
