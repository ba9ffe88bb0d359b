// Replicas apply only the output of a command, so an entry can do without its argument.
import type { Output, Update } from "../../../store/entry.ts";
import type { CommandRun } from "../../../protocol/messages.ts";
import { excerptOf, SMALL_BYTES } from "../../../store/limits.ts";
import { callOf, isCommand } from "../call.ts";
import { looksBuiltIn } from "../built_ins.ts";
import type { RuntimeNode } from "../runtime_node.ts";

export function withoutLongArgument(update: Update, output: Output): readonly [Update, Output] {
  return [{ ...update, value: excerptOf(update.value ?? "") }, { ...output, isCut: true }];
}

/** Returns whether the argument may be truncated. Timers and built-in commands stay whole: replicas read their text. */
export function mayCut({ state: { runner } }: RuntimeNode, update: Update): boolean {
  return runner.program?.cutsLongArguments === true && isCommand(update) &&
    (update.value?.length ?? 0) > SMALL_BYTES && update.timer === undefined && !looksBuiltIn(callOf(update));
}

/** Returns copies with truncated arguments. `run` is not changed, because a slow command may have to run again. */
export function cutLongArguments(node: RuntimeNode, run: CommandRun): Pick<CommandRun, "updates" | "outputs"> {
  const updates = [...run.updates];
  const outputs = [...run.outputs];
  run.outputs.forEach((output, at) => {
    // A call with an unknown name stays whole, because the node that answers the client parses it, and looks the name
    // up in its own file.
    if (output === null || output.code === "unknown_name" || !mayCut(node, updates[at]!)) return;
    [updates[at], outputs[at]] = withoutLongArgument(updates[at]!, output);
  });
  return { updates, outputs };
}
