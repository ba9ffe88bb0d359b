// Replicas apply only the output of a command, so an entry can do without its argument.
import type { Output, Update } from "../../state/entry.ts";
import type { CommandRun } from "../../protocol/messages.ts";
import type { NodeView } from "../../replica/node_view.ts";
import { SMALL_BYTES } from "../../replica/links.ts";
import { excerptOf } from "../../state/limits.ts";
import { callOf, isCommand } from "../../state/calls.ts";
import { looksBuiltIn } from "../replicated/built_ins.ts";

export function withoutLongArgument(update: Update, output: Output): readonly [Update, Output] {
  return [{ ...update, value: excerptOf(update.value ?? "") }, { ...output, isCut: true }];
}

/** Replicas do read the text of timers and built-in commands. */
export function mayCut({ state: { rules, runner } }: NodeView, update: Update): boolean {
  return rules.carriesOutputs === true && runner.policyOf()?.cutsLongArguments === true && isCommand(update) &&
    (update.value?.length ?? 0) > SMALL_BYTES && update.timer === undefined && !looksBuiltIn(callOf(update));
}

/** The run itself stays whole, because a slow command may have to run again. */
export function cutLongArguments(node: NodeView, run: CommandRun): Pick<CommandRun, "updates" | "outputs"> {
  const updates = [...run.updates];
  const outputs = [...run.outputs];
  run.outputs.forEach((output, at) => {
    // Whoever answers the client looks up an unknown name in its own file.
    if (output === null || output.code === "unknown_name" || !mayCut(node, updates[at]!)) return;
    [updates[at], outputs[at]] = withoutLongArgument(updates[at]!, output);
  });
  return { updates, outputs };
}
