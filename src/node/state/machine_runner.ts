import { utf8Bytes } from "./limits.ts";
import { checkedResult } from "./results.ts";
import type { Rules } from "../versions/rules.ts";
import { type MeasuredList, measureList } from "./sizes.ts";
import {
  type Applied,
  type Command,
  type CommandPlace,
  type MachineIdentity,
  NAMELESS_MACHINE,
  PLACE,
  type PlacedMachine,
  type StateMachine,
  USUAL_MACHINE,
  type VersionedMachine,
  VERSIONS,
} from "./state_machine.ts";
import { describeMistake, refusalOf } from "./machine_errors.ts";
import { Values } from "./values.ts";

type Call = readonly [command: Command, place: CommandPlace];

/**
 * Runs a state machine, so that no command and no mistake in the machine can end a node or make nodes differ.
 *
 * It keeps the state as JSON. After each entry the machine restores that, as it does in a node that starts again. So a node that has run for
 * long and one that has just started go on from the same state, whatever `save` forgets or JSON changes.
 */
export class MachineRunner {
  /** The state after the last entry, as JSON. */
  #text: string;
  /** Takes the place of the JSON for the usual values, which never change what they have saved. */
  #values: MeasuredList | null = null;
  /** What the machine has applied since then, to repeat it. */
  #calls: Call[] = [];
  /** Whether the machine is as `restore` has left it. */
  #isRestored = false;
  /** Whether the machine has returned a promise. Then it may change at any time. */
  #isAsync = false;
  /** Whether the machine is known to restore exactly what it saves. */
  readonly #isSound: boolean;
  readonly #versions: VersionedMachine[typeof VERSIONS] | null;
  #mistakes: string[] = [];
  #failedUpgrade: { readonly from: number; readonly text: string } | null = null;

  /** `machine` applies the commands. */
  constructor(readonly machine: StateMachine) {
    this.#isSound = machine.constructor === Values;
    this.#versions = (machine as Partial<VersionedMachine>)[VERSIONS] ?? null;
    // All nodes must begin alike. The chain says when the next version comes.
    if (this.#versions !== null) this.#versions.current = this.#versions.oldest;
    this.#text = JSON.stringify(machine.save());
  }

  /** An entry or a read begins. */
  begin(rules: Rules): void {
    if (rules.restoresState && !this.#isSound && (!this.#isRestored || this.#isAsync)) this.#restore();
  }

  /** Applies a command. If the machine fails or refuses with an exception, nothing has changed. */
  apply(command: Command, place: CommandPlace, rules: Rules): Applied {
    try {
      const outcome = this.#call(command, place);
      this.#watch(outcome);
      const checked = this.#isSound ? outcome : checkedResult(outcome, rules);
      if (checked !== null) {
        this.#calls.push([command, place]);
        return checked;
      }
    } catch (error) {
      return this.#refuse(error);
    }
    this.undo();
    return { applied: false, result: "the state machine has returned no result" };
  }

  #refuse(error: unknown): Applied {
    const mistake = describeMistake(error);
    if (mistake !== null) this.#mistakes.push(mistake);
    this.undo();
    return { applied: false, result: refusalOf(error) };
  }

  /** Undoes the last command: restores the state, and repeats the commands since then. */
  undo(): void {
    this.#restore();
    for (const [command, place] of this.#calls) {
      try {
        this.#call(command, place);
      } catch (error) {
        this.#mistakes.push(`a command that it had applied fails when it is repeated: ${describeMistake(error)}`);
      }
    }
  }

  /** Keeps the state. Returns why that is not possible; `null` if it was. */
  keep({ maxStateBytes, restoresState }: Rules): string | null {
    if (this.#isSound) {
      const values = measureList((this.machine as Values).save(), this.#values);
      if (values.bytes > maxStateBytes) return noRoom(values.bytes, maxStateBytes);
      this.#values = values;
      this.#calls = [];
      return null;
    }
    try {
      const text: string | undefined = JSON.stringify(this.machine.save());
      if (text === undefined) throw new TypeError("save() has returned nothing");
      const bytes = utf8Bytes(text);
      if (bytes > maxStateBytes) return noRoom(bytes, maxStateBytes);
      if (restoresState) this.machine.restore(JSON.parse(text));
      this.#isRestored = restoresState;
      this.#text = text;
    } catch (error) {
      this.#mistakes.push(`its state cannot be saved and restored: ${describeMistake(error) ?? refusalOf(error)}`);
      return `the state cannot be saved: ${refusalOf(error)}`;
    }
    this.#calls = [];
    return null;
  }

  /** Drops everything since the state was last kept. */
  drop(): void {
    this.#calls = [];
    this.#restore();
  }

  /** Returns the value for a key. Throws if the machine cannot read it. */
  read(key: string, place: CommandPlace): string | null {
    this.#isRestored = false;
    this.#tell(place);
    const value: unknown = this.machine.read(key);
    this.#watch(value);
    if (value === undefined || value === null) return null;
    if (typeof value === "object" || typeof value === "function") throw new TypeError("read() has returned no text");
    return String(value);
  }

  /** Returns the state as plain data. */
  save({ restoresState }: Rules): unknown {
    return restoresState && !this.#isSound ? JSON.parse(this.#text) : this.machine.save();
  }

  /** What this node can run. */
  get identity(): MachineIdentity {
    if (this.#versions === null) return this.machine instanceof Values ? USUAL_MACHINE : NAMELESS_MACHINE;
    const { name, oldest, newest } = this.#versions;
    return { name, oldest, newest };
  }

  /** The version whose commands the machine runs. */
  get version(): number {
    return this.#versions?.current ?? 1;
  }

  /** Goes on with the next version. If its state cannot be made or kept, the old version remains. */
  upgrade(rules: Rules): void {
    const versions = this.#versions;
    if (versions === null) return;
    this.begin(rules);
    const { current } = versions;
    let reason: string | null;
    try {
      versions.upgrade();
      reason = this.keep(rules);
    } catch (error) {
      reason = describeMistake(error) ?? refusalOf(error);
    }
    if (reason === null) return;
    this.#failedUpgrade = { from: current, text: `cannot be upgraded to version ${current + 1}: ${reason}` };
    this.#mistakes.push(`it ${this.#failedUpgrade.text}`);
    versions.current = current;
    this.drop();
  }

  /** Why the next version has failed; `null` if it has not been tried. */
  get upgradeFailure(): string | null {
    return this.#failedUpgrade?.from === this.version ? this.#failedUpgrade.text : null;
  }

  /** Restores what `save` returned, for this version of the machine. */
  restore(state: unknown, version: number = this.version): void {
    if (this.#versions !== null) this.#versions.current = version;
    this.#text = JSON.stringify(state);
    this.#values = null;
    this.#calls = [];
    // The machine may change what it gets.
    this.machine.restore(this.#isSound ? state : JSON.parse(this.#text));
    this.#isRestored = true;
  }

  /** Returns the mistakes since the last call, for the log. */
  takeMistakes(): readonly string[] {
    return this.#mistakes.splice(0);
  }

  /** Whether the machine wants to know the time. */
  get wantsTime(): boolean {
    return PLACE in this.machine;
  }

  #call(command: Command, place: CommandPlace): Applied {
    this.#tell(place);
    return this.machine.apply(command, place.instanceNumber);
  }

  #tell(place: CommandPlace): void {
    if (this.wantsTime) (this.machine as PlacedMachine)[PLACE] = place;
  }

  #restore(): void {
    try {
      this.machine.restore(this.#values?.list ?? JSON.parse(this.#text));
      this.#isRestored = true;
    } catch (error) {
      this.#mistakes.push(`it cannot restore its own state: ${describeMistake(error) ?? refusalOf(error)}`);
    }
  }

  /** A promise that fails would end the process. */
  #watch(answer: unknown): void {
    if (!(answer instanceof Promise)) return;
    this.#isAsync = true;
    answer.catch(() => {});
  }
}

function noRoom(bytes: number, maxBytes: number): string {
  return `all values together would take ${bytes} bytes, and ${maxBytes} is the limit`;
}
