// Runs a machine's code for an entry that is not chosen yet, and leaves the replicated state as it is.
import type { ChainState } from "./chain_state.ts";
import type { Output, Update } from "./entry.ts";
import { Workspace } from "./keyed/workspace.ts";
import { READS_PER_CHANGE, runCommand, runUpgrade, withinLimit, writesToEnd } from "./keyed/outputs.ts";
import type { Program } from "./keyed/program.ts";
import { utf8Bytes } from "./limits.ts";
import { describeThrown, refusalOf } from "./machine_errors.ts";
import { RefusalError, REFUSALS, refusedOutput } from "./refusals.ts";
import type { CommandPlace } from "./state_machine.ts";
import { Contents } from "./store/contents.ts";
import { patchBetween } from "./text_patch.ts";
import { fromJson } from "./json.ts";
import { Overlay } from "./keyed/overlay.ts";
import { hasEnded } from "./keyed/timer_rows.ts";
import { KeptAnswers } from "./keyed/kept_answers.ts";

/**
 * Runs commands in order, each on the writes of those before it. It may be interrupted anywhere, and must not be used
 * afterwards.
 */
interface Speculation {
  /** The weight of what the commands have read, as it counts towards a full instance. */
  readonly weight: number;
  /** Returns the output of a command that must not run because of its idempotency key; `null` for any other update. */
  screen?(update: Update): Output | null;
  /** Returns `null` for a timer that has run or was cancelled. */
  run(update: Update, place: CommandPlace, endsPage?: Workspace["endsPage"]): Output | null;
}

/** Call `runner.revert` when it has ended. */
export function speculate(state: ChainState, idempotencyTtlMs: number): Speculation {
  const { program } = state.runner;
  return program === null ? new ObjectSpeculation(state) : new KeyedSpeculation(state, program, idempotencyTtlMs);
}

class KeyedSpeculation implements Speculation {
  weight = 0;
  readonly #rows: Overlay;
  readonly #answers: KeptAnswers;

  constructor(private readonly state: ChainState, private readonly program: Program, idempotencyTtlMs: number) {
    this.#rows = new Overlay(state.store!.rows);
    this.#answers = new KeptAnswers(this.#rows, state.quota ?? state.rules.maxStateBytes, idempotencyTtlMs);
  }

  screen(update: Update): Output | null {
    return update.idempotencyKey === undefined ? null : this.#answers.screen(update);
  }

  run(update: Update, place: CommandPlace, endsPage?: Workspace["endsPage"]): Output | null {
    const { timer } = update;
    if (timer !== undefined && hasEnded(this.#rows, timer)) return null;
    const keys = new Workspace(this.#rows, true);
    const { rules } = this.state;
    keys.hasBuiltIns = rules.hasBuiltIns ?? false;
    keys.endsPage = endsPage;
    // A migration or a retry may have changed the timer since it was picked.
    const value = timer && this.#rows.get(timer)?.[1];
    let output: Output;
    try {
      output = withinLimit(runCommand(this.program, keys, value ? { ...update, value } : update, place));
    } catch (error) {
      output = refusedOutput(this.state.runner.refusalFor(error, rules));
    }
    if (update.idempotencyKey !== undefined) {
      const kept = this.#answers.writesFor(update, output, place.now);
      output = withinLimit({ ...output, writes: [...output.writes ?? [], ...kept] });
    }
    this.weight += keys.weight / READS_PER_CHANGE;
    const endsTimer = timer !== undefined && output.code !== "unavailable";
    this.#rows.add(output.writes ?? (endsTimer ? writesToEnd(this.#rows, timer, place.now, rules) : []));
    return output;
  }
}

/** For a machine with `initial`, whose commands change the object itself. */
class ObjectSpeculation implements Speculation {
  readonly weight = 0;
  #text: string;

  constructor(private readonly state: ChainState) {
    this.#text = state.runner.checkpoint;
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
function savedText({ runner, rules, rules: { maxStateBytes } }: ChainState): string {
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

/** Runs the migration to the machine's next version. Call `runner.revert` afterwards. */
export function speculateUpgrade(state: ChainState, place: Omit<CommandPlace, "position">): Output {
  const { runner, rules } = state;
  runner.begin(rules);
  try {
    const program = runner.programOf(runner.version + 1);
    if (program === null) {
      runner.migrateObject();
      return { patch: [savedText(state)] };
    }
    const [rows, old] = runner.program === null ? [new Contents().rows, runner.save(rules)] : [state.store!.rows];
    return withinLimit(runUpgrade(program, new Workspace(rows, true), old, place));
  } catch (error) {
    return { refusal: describeThrown(error) };
  }
}
