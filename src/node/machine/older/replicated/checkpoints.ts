import type { MachineRunner } from "../../replicated/machine_runner.ts";
import type { Output } from "../../../state/entry.ts";
import { utf8Bytes } from "../../../state/limits.ts";
import { checkedResult } from "../../../state/results.ts";
import type { Rules } from "../../../state/rules.ts";
import { type MeasuredList, measureList } from "../../../state/sizes.ts";
import {
  type Applied,
  type Command,
  type CommandPlace,
  PLACE,
  type PlacedMachine,
} from "../../../state/state_machine.ts";
import { describeBuiltInError, describeThrown, refusalOf } from "../../../state/machine_errors.ts";
import { Values } from "../../../state/values.ts";
import {
  codeOfReturned,
  type Outcome,
  type Refusal,
  RefusalError,
  REFUSALS,
  refused,
} from "../../../state/refusals.ts";
import { applyPatch } from "../../../state/text_patch.ts";
import { fromJson } from "../../../state/json.ts";
import { isPromise } from "../../../state/realm.ts";

type Call = readonly [command: Command, place: CommandPlace];

/**
 * Runs a machine of an older kind and contains its failures, so that a bad command or an exception cannot crash the
 * node.
 *
 * The machine is restored from a JSON checkpoint after each entry, as it is after a restart. Long-running and restarted
 * nodes therefore agree even if `save` omits a field or JSON alters a value.
 *
 * A checkpoint costs time in proportion to the whole state. From protocol version 4 on, only a custom state machine or
 * a subclass of `Values` with its own `save` or `restore` needs one. `StoreRunner` applies all other updates without
 * it.
 */
export class Checkpoints {
  /** Whether a speculation may have left changes that are not chosen in a machine with `initial`. */
  needsRevert = false;
  /** The state after the last entry, as JSON. */
  #checkpoint: string;
  readonly #initial: string;
  /** The state after the outputs of the current entry so far. */
  #patched = "";
  /**
   * Replaces the JSON checkpoint for the built-in `Values`, whose saved tuples are immutable. Not used after protocol
   * version 3.
   */
  #values: MeasuredList | null = null;
  /** Commands applied since the checkpoint, kept for replay. */
  #calls: Call[] = [];
  /** Whether the machine's state is known to match the checkpoint. */
  #isRestored = false;
  /** Whether the machine ever returned a promise, in which case it may mutate its state at any time. */
  #isAsync = false;

  constructor(readonly runner: MachineRunner) {
    this.#initial = this.#checkpoint = JSON.stringify(runner.machine.save());
  }

  get checkpoint(): string {
    return this.#checkpoint;
  }

  /** Whether the machine saves its own state, and that state is still the one with which it was created. */
  get isInitial(): boolean {
    return this.runner.hasOwnState && this.#checkpoint === this.#initial;
  }

  /** Undoes what a speculation has done to a machine with `initial`. `version` is the one that was active before. */
  revert(version: number = this.runner.version): void {
    this.runner.select(version);
    if (this.runner.hasOwnState) this.drop();
    this.needsRevert = false;
  }

  /** Calls `apply`, which passes an entry's outputs to `applyOutput`, and then loads the patched state once. */
  patching<T>(apply: () => T): T {
    this.#patched = this.#checkpoint;
    const result = apply();
    if (this.#patched !== this.#checkpoint) this.load(this.#patched);
    return result;
  }

  applyOutput({ patch, result, refusal, code, data }: Output): Outcome {
    if (refusal !== undefined) return { applied: false, result: refusal, ...(code && { code }), ...(data && { data }) };
    if (patch !== undefined) this.#patched = applyPatch(this.#patched, patch);
    return result === undefined ? { applied: true } : { applied: true, result };
  }

  /**
   * Replaces the state with the proposer's JSON. Patched JSON can be invalid only on a replica that has already
   * diverged, which the state checksums detect.
   */
  load(text: string): void {
    try {
      this.restore(fromJson(text));
    } catch {
      this.runner.noteMistake("the proposer's changes do not fit this node's state");
    }
  }

  /** Discards changes made outside of commands. Call it before each entry or read. */
  begin(rules: Rules): void {
    if (rules.restoresState && this.runner.hasOwnState && (!this.#isRestored || this.#isAsync)) this.#restore();
  }

  /** Calls the machine. Throws, and undoes nothing, if that throws or returns an invalid result. */
  call(command: Command, place: CommandPlace, rules: Rules): Outcome {
    try {
      const outcome = this.#call(command, place);
      const isBuiltIn = this.runner.machine.constructor === Values;
      if (!isBuiltIn) this.#catchRejection(outcome);
      const checked = isBuiltIn ? outcome : checkedResult(outcome, rules);
      if (checked === null) throw new RefusalError(REFUSALS.noResult());
      if (checked.applied) return checked;
      const { applied, result } = checked;
      return { applied, ...(result !== undefined && { result }), code: codeOfReturned(result) };
    } catch (error) {
      this.runner.refusalFor(error, rules);
      throw error;
    }
  }

  /** Applies a command, and undoes it if the machine throws or returns an invalid result. */
  apply(command: Command, place: CommandPlace, rules: Rules): Outcome {
    try {
      const outcome = this.call(command, place, rules);
      this.#calls.push([command, place]);
      return outcome;
    } catch (error) {
      this.#undoLastCommand();
      return refused(refusalOf(error, rules));
    }
  }

  /** Applies a command and takes a checkpoint. Undoes the command if that fails. */
  applyAndKeep(command: Command, place: CommandPlace, rules: Rules): Outcome {
    const outcome = this.apply(command, place, rules);
    const reason = this.keep(rules);
    if (reason === null) return outcome;
    this.drop();
    return refused(reason);
  }

  /** Restores the checkpoint and replays the successful commands since then. */
  #undoLastCommand(): void {
    this.#restore();
    for (const [command, place] of this.#calls) {
      try {
        this.#call(command, place);
      } catch (error) {
        this.runner.noteMistake(`a previously applied command failed on replay: ${describeBuiltInError(error)}`);
      }
    }
  }

  /** Takes a checkpoint. Returns the reason on failure, otherwise `null`. `verify` may object to the restored state. */
  keep(rules: Rules, verify?: () => Refusal | null): Refusal | null {
    const { maxStateBytes, restoresState } = rules;
    if (!this.runner.hasOwnState) {
      const values = measureList((this.runner.machine as Values).save(), this.#values);
      if (values.bytes > maxStateBytes) return REFUSALS.valuesFull(values.bytes, maxStateBytes);
      this.#values = values;
      this.#calls = [];
      return null;
    }
    try {
      const text: string | undefined = JSON.stringify(this.runner.machine.save());
      if (text === undefined) throw new TypeError("save() has returned nothing");
      const bytes = utf8Bytes(text);
      if (bytes > maxStateBytes) return REFUSALS.valuesFull(bytes, maxStateBytes);
      if (restoresState) this.runner.machine.restore(fromJson(text));
      const objection = verify?.() ?? null;
      if (objection !== null) return objection;
      this.#isRestored = restoresState;
      this.#checkpoint = text;
    } catch (error) {
      return this.unsavable(error, rules);
    }
    this.#calls = [];
    return null;
  }

  /** Like `MachineRunner.refusalFor`, for an error from saving the state. */
  unsavable(error: unknown, rules: Rules): Refusal {
    this.runner.noteMistake(`its state cannot be saved and restored: ${describeThrown(error)}`);
    return REFUSALS.unsavable(refusalOf(error, rules).text);
  }

  /** Reverts to the last checkpoint. */
  drop(): void {
    this.#calls = [];
    this.#restore();
  }

  /** Returns the value for a key. Throws if the machine cannot read it. */
  read(key: string, place: CommandPlace): string | null {
    this.#isRestored = false;
    this.#setPlace(place);
    const value: unknown = this.runner.machine.read(key);
    this.#catchRejection(value);
    if (value === undefined || value === null) return null;
    if (typeof value === "object" || typeof value === "function") throw new TypeError("read() has returned no text");
    return String(value);
  }

  save({ restoresState }: Rules): unknown {
    return restoresState && this.runner.hasOwnState ? fromJson(this.#checkpoint) : this.runner.machine.save();
  }

  /** The size of the last checkpoint, in bytes. */
  get bytes(): number {
    return this.#values?.bytes ?? utf8Bytes(this.#checkpoint);
  }

  /**
   * Migrates to the next version, or stays on the current one if the migration or its checkpoint fails. If the next
   * version is keyed, pass `migrate`, which gets the saved state unless the current version is keyed too.
   */
  upgrade(rules: Rules, migrate?: (old: unknown) => void, output?: Output): void {
    const versions = this.runner.versions;
    if (versions === null) return;
    this.begin(rules);
    const { current } = versions;
    let reason: string | null;
    try {
      if (migrate !== undefined) {
        const old = this.runner.program === null ? this.save(rules) : undefined;
        this.runner.select(current + 1);
        return migrate(old);
      }
      if (output === undefined) versions.upgrade();
      else if (output.patch !== undefined) this.restore(fromJson(applyPatch("", output.patch)), current + 1);
      reason = output?.refusal ?? this.keep(rules)?.text ?? null;
    } catch (error) {
      reason = describeThrown(error);
    }
    if (reason === null) return;
    this.runner.failedUpgrade = { from: current, text: `cannot be upgraded to version ${current + 1}: ${reason}` };
    this.runner.noteMistake(`it ${this.runner.failedUpgrade.text}`);
    this.runner.select(current);
    if (migrate === undefined) this.drop();
  }

  restore(state: unknown, version?: number): void {
    this.runner.select(version ?? this.runner.version);
    this.#checkpoint = JSON.stringify(state);
    this.#values = null;
    this.#calls = [];
    // Pass a copy, because a custom machine may mutate it.
    this.runner.machine.restore(this.runner.hasOwnState ? fromJson(this.#checkpoint) : state);
    this.#isRestored = true;
  }

  #call(command: Command, place: CommandPlace): Applied {
    this.#setPlace(place);
    return this.runner.machine.apply(command, place.instanceNumber);
  }

  #setPlace(place: CommandPlace): void {
    if (this.runner.wantsTime) (this.runner.given as PlacedMachine)[PLACE] = place;
  }

  #restore(): void {
    try {
      this.runner.machine.restore(this.#values?.list ?? fromJson(this.#checkpoint));
      this.#isRestored = true;
    } catch (error) {
      this.runner.noteMistake(`it cannot restore its own state: ${describeThrown(error)}`);
    }
  }

  /** An unhandled rejection would terminate the process. */
  #catchRejection(result: unknown): void {
    if (!isPromise(result)) return;
    this.#isAsync = true;
    result.catch(() => {});
  }
}
