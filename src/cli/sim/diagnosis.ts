// How a dry run describes a bug, and tells the refusals that are bugs from the deliberate ones.
import { RETURNED_PROMISE } from "../../machine/define/calls.ts";
import { Call } from "../../machine/run/call.ts";
import { describeBuiltInError, describeThrown } from "../../machine/run/machine_errors.ts";
import { markOf } from "../../store/refusals.ts";
import type { Replica } from "./replica.ts";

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

const ASYNC_RULE = "Remove async and await: do the waiting in the client, and pass the result as the argument";
const TIMER_RULE = "A timer that fails leaves its work undone, and stays for an operator: fix what makes it fail. " +
  "If another command has made the timer obsolete, that command should cancel it";
const OLD_TIMER_RULE = "The timer would wait for another build: convert it in calls, or with eachTimer";
const OLD_CALL_RULE = "The new build must run the calls of the deployed one, which old processes send during a deploy";
const BUG_RULE =
  "The caller would get a failure of kind bug: fix the command, or the one that has stored what it reads";
const BUILT_IN_RULE = "Look for a missing item or field. To refuse a command whose argument is wrong, throw an Error";

/** A timer that fails is set aside, and one that waits changes nothing. */
export function timerRule(hasChangedState: boolean): string {
  return hasChangedState ? TIMER_RULE : OLD_TIMER_RULE;
}

/** Returns advice if the error comes from scheduling a name that the file does not declare. */
export function unknownTimerAdvice(error: unknown): string | null {
  if (!("unknownTimer" in Object(error))) return null;
  const name = JSON.stringify(Object(error).unknownTimer);
  return `A timer is scheduled for ${name}, which is neither a command nor an action: correct the name, or declare it`;
}

/** A built-in error, such as a TypeError, is no bug if the command was guessed. */
export function accidentalRefusal(
  command: string,
  replica: Replica,
  response: string,
  hasSample: boolean,
): Diagnosis | null {
  if (Object(replica.thrown).code === RETURNED_PROMISE) {
    return { what: response, why: ASYNC_RULE, failsForAnyArgument: true };
  }
  const fault = describeBuiltInError(replica.thrown);
  const ofTimer = unknownTimerAdvice(replica.thrown);
  if (new Call("command", command).binding !== null && (fault !== null || libraryRefusal(replica) !== null)) {
    return { what: fault ?? response, why: ofTimer ?? OLD_CALL_RULE };
  }
  return fault !== null && hasSample ? { what: fault, why: ofTimer ?? BUILT_IN_RULE } : null;
}

/** Returns the bug for which the library has refused the last command, such as an item that does not fit its schema. */
export function libraryRefusal({ thrown }: Replica): Diagnosis | null {
  if (markOf(thrown).code !== "machine_failed") return null;
  return { what: describeThrown(thrown), why: unknownTimerAdvice(thrown) ?? BUG_RULE, cause: thrown };
}
