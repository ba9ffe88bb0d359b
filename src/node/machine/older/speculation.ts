import type { ChainState } from "../../apply/chain_state.ts";
import { type CommandPlace, OLDER_KINDS } from "../../state/state_machine.ts";
import type { Output, Update } from "../../state/entry.ts";
import { RefusalError, REFUSALS, refusedOutput } from "../../state/refusals.ts";
import type { Speculation } from "../calls/command_source.ts";
import { fromJson } from "../../state/json.ts";
import { patchBetween } from "../../state/text_patch.ts";
import { refusalOf } from "../../state/machine_errors.ts";
import { utf8Bytes } from "../../state/limits.ts";

/**
 * Runs commands on the proposer for a machine with `initial`. They change the machine's object in place, so call
 * `Checkpoints.revert` afterwards.
 */
export class ObjectSpeculation implements Speculation {
  #text: string;

  constructor(private readonly state: ChainState) {
    const { checkpoints } = state[OLDER_KINDS];
    this.#text = checkpoints.checkpoint;
    checkpoints.needsRevert = true;
    // Under protocol version 1, a snapshot shares the machine's object, so `drop` gives the commands a copy.
    if (state.rules.restoresState) checkpoints.begin(state.rules);
    else checkpoints.drop();
  }

  run(update: Update, place: CommandPlace): Output {
    const { runner, rules, [OLDER_KINDS]: { checkpoints } } = this.state;
    try {
      if (update.steps !== undefined) throw new RefusalError(REFUSALS.noTransactions());
      const { result } = checkpoints.call(update, place, rules);
      const old = this.#text;
      const text = savedText(this.state);
      this.#text = text;
      return { ...(text !== old && { patch: patchBetween(old, text) }), ...(result !== undefined && { result }) };
    } catch (error) {
      runner.machine.restore(fromJson(this.#text));
      return refusedOutput(refusalOf(error, rules));
    }
  }
}

/** Throws if the state of a machine with `initial` cannot be kept. */
export function savedText({ runner, rules, [OLDER_KINDS]: { checkpoints } }: ChainState): string {
  const { maxStateBytes } = rules;
  let text: string;
  try {
    text = JSON.stringify(runner.machine.save());
  } catch (error) {
    throw new RefusalError(checkpoints.unsavable(error, rules));
  }
  const bytes = utf8Bytes(text);
  if (bytes > maxStateBytes) throw new RefusalError(REFUSALS.valuesFull(bytes, maxStateBytes));
  return text;
}
