import type { Program } from "../program.ts";
import type { RunningMachine } from "../../store/state_machine.ts";
import { markOf, type Refusal } from "../../store/refusals.ts";
import { describeBuiltInError, describeWithoutValues, refusalOf } from "./machine_errors.ts";

type Mistake = Readonly<{ text: string; redactedText: string }>;

/** Holds a node's state machine, if it has one, and collects its mistakes for the log. */
export class MachineRunner {
  /** The version of data that has no header. A snapshot sets it, and nothing else changes it. */
  version = 1;
  readonly #mistakes: Mistake[] = [];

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
  refusalFor(error: unknown, name: string): Refusal {
    const refusal = refusalOf(error);
    // A `CallError` hides the reason of a bug, so the library's own errors, as for a misfit, belong in the log too.
    const isMisuse = markOf(error).code === "machine_failed";
    const text = isMisuse ? `${name}: ${refusal.text}` : describeBuiltInError(error);
    if (text !== null) this.#mistakes.push({ text, redactedText: `${name}: ${describeWithoutValues(error)}` });
    return refusal;
  }

  /** Returns and clears the mistakes collected for the log. */
  takeMistakes(): readonly Mistake[] {
    return this.#mistakes.splice(0);
  }
}
