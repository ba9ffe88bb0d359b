import { markOf, RefusalError } from "../../store/refusals.ts";
import { refusalOf } from "../run/machine_errors.ts";
import type { Workspace } from "../run/workspace.ts";
import type { Program } from "../program.ts";
import type { Call } from "../run/call.ts";

/**
 * Passes a call to `run`, converted to the data's version if it is bound to an older one, or throws (C16 in safety.md).
 */
export function runBound(
  { calls }: Program,
  keys: Workspace,
  { kind, text, unbound, binding }: Call,
  run: (call: string) => string | undefined,
): string | undefined {
  if (binding === null) return run(text);
  const { since, version } = binding;
  const current = keys.dataVersion;
  if (current < since) {
    keys.defer(
      `the call needs version ${since} of the state machine, and the data has version ${current}: ` +
        "try again once the deploy has reached a majority",
    );
  }
  if (current <= version) return run(unbound);
  return calls.convert(kind === "query" ? "queries" : "commands", unbound, version, (converted, unlisted) => {
    keys.unlisted = unlisted;
    try {
      return run(converted);
    } catch (error) {
      // The caller's argument may well be right for its own version.
      const { name, version: later } = unlisted.flat()[0] ?? {};
      if (name === undefined || markOf(error).code !== "argument") throw error;
      const advice = `if version ${later} has changed the argument of ${name}, convert it in that version's calls`;
      throw new RefusalError({ code: "argument", text: `${advice}; otherwise: ${refusalOf(error).text}` });
    }
  });
}
