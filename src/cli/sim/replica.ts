import { PROGRAM, programOf } from "../../node/machine/replicated/program.ts";
import { MachineRunner } from "../../node/machine/replicated/machine_runner.ts";
import type { Rules } from "../../node/state/rules.ts";
import type { StateMachine } from "../../node/state/state_machine.ts";

/** Keeps the error behind a refusal, of which a node keeps only the text. */
export class Replica extends MachineRunner {
  thrown: unknown;
  readonly #hasMigrations: boolean;

  /** Hides a keyed machine's program, so that it runs on its own store and is saved like any other. */
  constructor(machine: StateMachine) {
    const hasMigrations = programOf(machine)?.build !== undefined;
    super(PROGRAM in machine ? Object.defineProperty(machine, PROGRAM, { value: null }) : machine);
    this.#hasMigrations = hasMigrations;
  }

  override isKeyed(version?: number): boolean {
    return this.#hasMigrations || super.isKeyed(version);
  }

  override refusalFor(error: unknown, rules: Rules): ReturnType<MachineRunner["refusalFor"]> {
    this.thrown = error;
    return super.refusalFor(error, rules);
  }
}
