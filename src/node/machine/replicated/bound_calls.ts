import type { Workspace } from "./workspace.ts";
import type { CallTable, Program } from "./program.ts";
import { RefusalError, REFUSALS } from "../../state/refusals.ts";
import { unbind } from "../../state/calls.ts";

/** C16 in safety.md. Passes a call to `run` as the data's version understands it, or throws. */
export function runBound(
  { build, calls }: Program,
  keys: Workspace,
  table: CallTable,
  text: string,
  run: (call: string) => string | undefined,
): string | undefined {
  const [call, binding] = unbind(text);
  // Without `migrations`, every node may run the command, so it must fail as it does on a node of 0.7.
  if (binding === null || (build === undefined && !keys.checksDeploys)) return run(text);
  const { since, version } = binding;
  const current = keys.dataVersion;
  if (current < since) {
    keys.defer(
      `the call needs version ${since} of the state machine, and the data has version ${current}: ` +
        "try again once the deploy has reached a majority",
    );
  }
  if (current <= version) return run(call);
  if (calls === undefined) throw new RefusalError(REFUSALS.outdatedCall(version, version + 1));
  return calls.convert(table, call, version, run);
}
