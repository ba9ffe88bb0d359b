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

/** `globals` are the clocks and random sources that the command has called. */
export function divergenceAdvice(globals: readonly string[], isKeyed: boolean, isClass: boolean): string {
  if (globals.length === 0) {
    if (isKeyed) return "All state must be in the collections: a variable outside is not replicated";
    return "The state must be plain data, and save() must return all of it";
  }
  const instead = isClass
    ? "a state machine must be deterministic"
    : "use now, id and random() from the third argument";
  const calls = globals.join(" and ");
  return `The command called ${calls}, which differs between nodes: ${instead}`;
}
