import type { StandaloneMachine } from "../../machine/define/standalone_machine.ts";
import { standaloneOf } from "../../machine/define/standalone.ts";
import type { Update } from "../../store/entry.ts";
import { fromJson } from "../../common/json.ts";
import { refusalOf } from "../../machine/run/machine_errors.ts";
import { type Outcome, refused } from "../../store/refusals.ts";
import { type CommandPlace, PLACE } from "../../store/state_machine.ts";
import type { Row } from "../../store/steps.ts";
import { timeLimitOf } from "../../sim/storms/machine_view.ts";
import type { Replicable } from "../../machine/program.ts";

/** A command, or a timer that is due. */
export type Step = Pick<Update, "value" | "timer">;

/** A machine outside a cluster, whose state is saved and restored as a whole. */
export class Replica {
  /** What the last command has thrown. A node keeps only its text. */
  thrown: unknown;
  readonly timeLimitMs: number;
  readonly #machine: StandaloneMachine;

  constructor(machine: Replicable) {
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

  /** Turns an error into a refusal, as a node does. */
  apply(step: Step, place: CommandPlace): Outcome {
    this.thrown = undefined;
    this.#machine[PLACE] = place;
    try {
      return this.#machine.apply(step, place.instanceNumber);
    } catch (error) {
      this.thrown = error;
      return refused(refusalOf(error));
    }
  }

  read(query: string, place: CommandPlace): string | null {
    this.#machine[PLACE] = place;
    return this.#machine.read(query);
  }

  /** Runs the pending migrations from this place on, and returns the next instance. Throws if one fails. */
  runMaintenance({ instanceNumber, now }: CommandPlace): number {
    for (let update = this.nextTimer(-Infinity); update !== undefined; update = this.nextTimer(-Infinity)) {
      this.#machine[PLACE] = { instanceNumber: instanceNumber + 1, position: 0, now };
      const { applied, result } = this.#machine.apply(update, instanceNumber++);
      if (!applied) throw new Error(result);
    }
    return instanceNumber;
  }

  /** Returns the next update that a node would propose by itself at this time. */
  nextTimer(now: number): Update | undefined {
    return this.#machine.dueTimers(now)[0];
  }
}
