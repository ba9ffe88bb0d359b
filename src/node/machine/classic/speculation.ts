import type { ChainState } from "../../state/chain_state.ts";
import type { CommandPlace } from "../../state/state_machine.ts";
import type { Output, Update } from "../../state/entry.ts";
import { RefusalError, REFUSALS, refusedOutput } from "../../state/refusals.ts";
import type { Speculation } from "../calls/command_source.ts";
import { fromJson } from "../../state/json.ts";
import { patchBetween } from "../../state/text_patch.ts";
import { refusalOf } from "../../state/machine_errors.ts";
import { utf8Bytes } from "../../state/limits.ts";

/** For a machine with `initial`, whose commands change the object itself. */
export class ObjectSpeculation implements Speculation {
  #text: string;

  constructor(private readonly state: ChainState) {
    this.#text = state.runner.checkpoint;
    state.runner.needsRevert = true;
    // Under protocol version 1, a snapshot shares the machine's object, so the commands get a copy.
    if (state.rules.restoresState) state.runner.begin(state.rules);
    else state.runner.drop();
  }

  run(update: Update, place: CommandPlace): Output {
    const { runner, rules } = this.state;
    try {
      if (update.steps !== undefined) throw new RefusalError(REFUSALS.noTransactions());
      const { result } = runner.call(update, place, rules);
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
export function savedText({ runner, rules, rules: { maxStateBytes } }: ChainState): string {
  let text: string;
  try {
    text = JSON.stringify(runner.machine.save());
  } catch (error) {
    throw new RefusalError(runner.unsavable(error, rules));
  }
  const bytes = utf8Bytes(text);
  if (bytes > maxStateBytes) throw new RefusalError(REFUSALS.valuesFull(bytes, maxStateBytes));
  return text;
}
