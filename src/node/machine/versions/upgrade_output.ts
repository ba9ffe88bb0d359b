import type { ChainState } from "../../state/chain_state.ts";
import type { CommandPlace } from "../../state/state_machine.ts";
import { Contents } from "../../state/store/contents.ts";
import type { Output } from "../../state/entry.ts";
import { REFUSALS, refusedOutput } from "../../state/refusals.ts";
import type { RunParts } from "../calls/entry_run.ts";
import { Workspace } from "../replicated/workspace.ts";
import { describeThrown } from "../../state/machine_errors.ts";
import { outputBytes } from "../../state/sizes.ts";
import { runUpgrade, withinLimit } from "../replicated/outputs.ts";
import { savedText } from "../classic/speculation.ts";
import { keysOf } from "../replicated/indexes/all_keys.ts";

/** Runs the `upgrade` of a machine with `previous`, within its time limit. `call` names it for the call guard. */
export function upgradeOutput({ node, room, scheduler, timeLimit }: RunParts, call: string, now: number): Output {
  const { instanceNumber, options: { callGuard }, state, state: { runner, runner: { version } } } = node;
  const limitMs = runner.policyOf(version + 1)!.timeLimitMs;
  callGuard?.announce("migration", [call], limitMs);
  callGuard?.starts("migration", call);
  let output: Output = refusedOutput(REFUSALS.overlong("upgrade", limitMs));
  const tookMs = timeLimit.run(limitMs, () => {
    runner.revert(version);
    output = speculateUpgrade(state, { instanceNumber, now });
  });
  scheduler.charge({ kind: "migration", text: call }, Math.min(tookMs, limitMs));
  runner.revert(version);
  if (room.refusalToSave(outputBytes(output)) === null) return output;
  return { refusal: "no majority has room for its writes, so free disk space first" };
}

/** Runs the migration to the machine's next version. Call `runner.revert` afterwards. */
function speculateUpgrade(state: ChainState, place: Omit<CommandPlace, "position">): Output {
  const { runner, rules } = state;
  runner.begin(rules);
  try {
    const program = runner.programOf(runner.version + 1);
    if (program === null) {
      runner.migrateObject();
      return { patch: [savedText(state)] };
    }
    const [rows, old] = runner.program === null ? [new Contents().rows, runner.save(rules)] : [state.store!.rows];
    const keys = new Workspace(rows, true);
    keys.indexes = { open: () => keysOf(rows) };
    return withinLimit(runUpgrade(program, keys, old, place));
  } catch (error) {
    return { refusal: describeThrown(error) };
  }
}
