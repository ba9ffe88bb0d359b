import type { StandaloneMachine } from "../../machine/define/standalone_machine.ts";
import { standaloneOf } from "../../machine/define/standalone.ts";
import type { SingleCall } from "../../store/operations.ts";
import { fromJson } from "../../common/json.ts";
import { refusalOf } from "../../machine/run/machine_errors.ts";
import { type Applied, type CommandPlace, PLACE } from "../../store/state_machine.ts";
import type { Row } from "../../store/steps.ts";
import { timeLimitOf } from "../../sim/storms/machine_view.ts";
import type { Replicable } from "../../machine/program.ts";
import { withStubbedGlobals } from "../../server/user_code/stubbed_globals.ts";
import { endsInTime } from "./time_limit.ts";

type Outcome = Applied & { readonly code?: string; readonly data?: string };

/** How `applyInTime` runs a call. */
interface Conditions {
  /** The rows that the replica has, as JSON. */
  readonly state: string;
  readonly limitMs: number;
  /** Selects the answers of the global clocks and random sources. */
  readonly seed: number;
}

/** Returns the call of a command. A replica has no sessions. */
export function commandCall(text: string): SingleCall {
  return { kind: "command", session: [0, "", 0], text };
}

/** A machine outside a cluster, whose state is saved and restored as a whole. */
export class Replica {
  /** What the last command has thrown. A node keeps only its text. */
  thrown: unknown;
  readonly timeLimitMs: number;
  #machine: StandaloneMachine;

  constructor(private readonly createMachine: () => Replicable) {
    const machine = createMachine();
    this.#machine = standaloneOf(machine);
    this.timeLimitMs = timeLimitOf(machine);
  }

  get rows(): readonly Row[] {
    return this.#machine.save();
  }

  /** Takes the rows as JSON. */
  restore(state: string): void {
    this.#machine.restore(fromJson(state));
  }

  /** Like `restore`, with a new machine. An interruption can leave the indexes of the old one half updated. */
  restart(state: string): void {
    this.#machine = standaloneOf(this.createMachine());
    this.restore(state);
  }

  /** Turns an error into a refusal, as a node does. */
  apply(call: SingleCall, place: CommandPlace): Outcome {
    this.thrown = undefined;
    this.#machine[PLACE] = place;
    try {
      return this.#machine.run(call, place.instanceNumber);
    } catch (error) {
      this.thrown = error;
      const { text, ...details } = refusalOf(error);
      return { applied: false, result: text, ...details };
    }
  }

  /** Returns `null` if the call has exceeded its time limit. */
  applyInTime(call: SingleCall, place: CommandPlace, { state, limitMs, seed }: Conditions): Outcome | null {
    let outcome: Outcome | null = null;
    const hasEnded = endsInTime(limitMs, (isRepeat) => {
      if (isRepeat) this.restart(state);
      outcome = withStubbedGlobals(seed, () => {}, () => this.apply(call, place));
    });
    return hasEnded ? outcome : null;
  }

  /** Runs the pending migrations from this place on, and returns the next instance. Throws if one fails. */
  runMaintenance({ instanceNumber, now }: CommandPlace): number {
    for (let call = this.nextTimer(-Infinity); call !== undefined; call = this.nextTimer(-Infinity)) {
      this.#machine[PLACE] = { instanceNumber: instanceNumber + 1, position: 0, now };
      const { applied, result } = this.#machine.run(call, instanceNumber++);
      if (!applied) throw new Error(result);
    }
    return instanceNumber;
  }

  /** Returns the next call that a node would propose by itself at this time. */
  nextTimer(now: number): SingleCall | undefined {
    return this.#machine.dueTimers(now)[0];
  }
}
