// Tells the refusals that are bugs from the deliberate ones.
import { RETURNED_PROMISE } from "../../machine/handlers.ts";
import { markOf } from "../../node/state/refusals.ts";
import type { Replica } from "./replica.ts";
import { Call } from "../../node/state/calls.ts";

const ASYNC_RULE = "Remove async and await: do the waiting in the client, and pass the result as the argument";
const TIMER_RULE = "A timer has no client to refuse, so it stays for an operator: return instead, or cancel the timer";
const OLD_TIMER_RULE = "The timer would wait for another file: convert it in calls, or with eachTimer";
const OLD_CALL_RULE = "The new file must run the calls of the deployed one, or refuse them with an Error";

/** A timer that fails is set aside, and one that waits changes nothing. */
export function timerRule(hasChangedState: boolean): string {
  return hasChangedState ? TIMER_RULE : OLD_TIMER_RULE;
}

/** `mistakes` are the built-in errors, such as TypeError, which are no bugs if the command was guessed. */
export function accidentalRefusal(
  command: string,
  replica: Replica,
  { response, mistakes: [fault] }: Readonly<{ response: string; mistakes: readonly string[] }>,
  hasSample: boolean,
): Readonly<{ what: string; why: string; failsForAnyArgument?: true }> | null {
  if (Object(replica.runner.thrown).code === RETURNED_PROMISE && replica.runner.isKeyed()) {
    return { what: response, why: ASYNC_RULE, failsForAnyArgument: true };
  }
  if (
    new Call("command", command).binding !== null &&
    (fault !== undefined || markOf(replica.runner.thrown).code === "machine_failed")
  ) {
    return { what: fault ?? response, why: OLD_CALL_RULE };
  }
  if (fault === undefined || !hasSample) return null;
  return { what: fault, why: "To refuse a command, throw an Error with a message for the client" };
}
