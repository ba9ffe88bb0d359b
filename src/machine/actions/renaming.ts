// Moves an action to another name, for `.timers.retry` with `as`.
import { fromJson } from "../../common/json.ts";
import type { Keys, Program } from "../program.ts";
import { withVersion } from "../timers/timer_rows.ts";
import { type Action, isRunning } from "./rows.ts";
import { renameAction } from "./lifecycle.ts";
import { refusalOf } from "../run/machine_errors.ts";

/** Returns why the action has kept its name; `null` if it has the new one. */
export function rename(keys: Keys, action: Action, now: number, name: string, program: Program): string | null {
  // A rename would make the worker lose its claim, and another one would repeat the side effect.
  if (isRunning(action) && !action.held && action.at > now) return "it is running: try again when it has ended";
  const { actions, build } = program;
  const [oldName, argument, stated] = action.call;
  // A file that lacks the old name has the conversions under the new one, including any `eachTimer` that has passed
  // this action by.
  const source = actions.names.includes(oldName) ? action.call : [name, argument, { ...Object(stated), renamed: true }];
  const argumentOf = actions.open(keys, source[0], build.version);
  let call: Action["call"];
  try {
    const converted = argumentOf(source);
    const hasArgument = converted !== undefined;
    call = fromJson(withVersion(JSON.stringify(hasArgument ? [name, converted] : [name]), hasArgument, build.version));
  } catch (error) {
    return `it cannot be converted: ${refusalOf(error).text}`;
  }
  renameAction(keys, action, now, call);
  return null;
}
