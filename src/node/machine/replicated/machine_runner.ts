import type { Program } from "./program.ts";
import type { RunningMachine } from "../../state/state_machine.ts";
import type { Refusal } from "../../state/refusals.ts";
import { describeBuiltInError, refusalOf } from "../../state/machine_errors.ts";

/** Holds a node's state machine, if it has one, and collects its mistakes for the log. */
export class MachineRunner {
  /** The version of data that has no header. A snapshot sets it, and nothing else changes it. */
  version = 1;
  readonly #mistakes: string[] = [];

  constructor(readonly program: Program | null) {}

  /** The machine as snapshots record it. */
  get running(): RunningMachine | undefined {
    return this.program === null ? undefined : { name: this.program.name, version: this.version };
  }

  /** How long a call may run; 0 without a machine. */
  get timeLimitMs(): number {
    return this.program?.timeLimitMs ?? 0;
  }

  /** Returns the result of a command that has thrown, and notes a programming mistake for the log. */
  refusalFor(error: unknown): Refusal {
    const description = describeBuiltInError(error);
    if (description !== null) this.noteMistake(description);
    return refusalOf(error);
  }

  noteMistake(description: string): void {
    this.#mistakes.push(description);
  }

  /** Returns and clears the mistakes collected for the log. */
  takeMistakes(): readonly string[] {
    return this.#mistakes.splice(0);
  }
}
