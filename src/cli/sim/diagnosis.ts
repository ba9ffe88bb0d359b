// How a dry run describes a bug.

/** A bug in a state machine, with the commands that reproduce it. */
export interface Failure {
  /** The last command triggers the bug. */
  readonly commands: readonly string[];
  /** The symptom. */
  readonly what: string;
  /** The likely cause or fix. */
  readonly why: string;
  /** An error whose stack leads to the mistake. */
  readonly cause?: unknown;
  /** Set if real clients would meet the bug too, even though the commands were guessed. */
  readonly failsForAnyArgument?: true;
  /** The saved state right after the deploy, if the failure has followed one. */
  readonly migrated?: string | undefined;
}

export type Diagnosis = Omit<Failure, "commands">;

export const CHECK_FAILED = "The state machine's check() failed";
