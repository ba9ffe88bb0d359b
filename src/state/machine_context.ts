import type { Update } from "./entry.ts";
import type { Rules } from "./rules.ts";
import type { MachineRunner } from "./machine_runner.ts";
import { type Applied, type RunningMachine, USUAL_MACHINE } from "./state_machine.ts";

/** Runs a state machine at the chain's current cluster time and protocol version. */
export class MachineContext {
  constructor(readonly runner: MachineRunner, readonly chain: { readonly rules: Rules; readonly now: number }) {}

  /** With `commits`, takes a checkpoint after the command, and rolls the command back if that fails. */
  apply(command: Update, instanceNumber: number, position: number, commits: boolean): Applied {
    // No correct member proposes it. As a command, it would delete the default key.
    if (command.steps !== undefined) return { applied: false, result: "this state machine has no transactions" };
    const { rules, now } = this.chain;
    const outcome = this.runner.apply(command, { instanceNumber, position, now }, rules);
    const reason = commits ? this.runner.keep(rules) : null;
    if (reason === null) return outcome;
    this.runner.drop();
    return { applied: false, result: reason };
  }

  read(key: string, instanceNumber: number): string | null {
    // An earlier query may have mutated the state on this node only.
    this.runner.begin(this.chain.rules);
    return this.runner.read(key, { instanceNumber, position: 0, now: this.chain.now });
  }

  /** The machine's name and active version, if snapshots record them. */
  get runs(): { readonly runs?: RunningMachine } {
    const { identity: { name }, version } = this.runner;
    return this.chain.rules.namesMachine && name !== USUAL_MACHINE.name ? { runs: { name, version } } : {};
  }
}
