// Up to 0.5, every node ran each command, and a program may rely on that, as to drop an entry from its own cache.
import type { ReplicatedValue } from "../../node/service/replicated_value.ts";
import type { NodeLog } from "./log.ts";

export const COMMANDS_RUN_ONCE = "commands_run_once";

const TEXT =
  "the cluster was upgraded, so only the proposing node now runs a command, and the others apply its writes: " +
  "if every node must run it, as for a side effect, add everyNode: true to the machine's definition on all hosts";

/**
 * Returns a function that logs the switch once it has happened. A node that starts after it, or empty, logs nothing.
 */
export function executionNotice({ state }: ReplicatedValue, log: NodeLog): () => void {
  let isPending = !state.members.isFounding && !state.rules.carriesOutputs;
  return () => {
    if (!isPending || !state.rules.carriesOutputs) return;
    isPending = false;
    if (state.runner.policyOf()?.everyNode === false) {
      log.event({ kind: "notice", text: TEXT, change: COMMANDS_RUN_ONCE });
    }
  };
}
