import { Checkpoints } from "../../node/machine/older/replicated/checkpoints.ts";
import { MachineRunner } from "../../node/machine/replicated/machine_runner.ts";
import { PROGRAM, programOf } from "../../node/machine/replicated/program.ts";
import { NEWEST_VERSION, type Rules, rulesOf } from "../../node/state/rules.ts";
import type { StateMachine } from "../../node/state/state_machine.ts";

/** Keeps the error behind a refusal, of which a node keeps only the text. */
class ReplicaRunner extends MachineRunner {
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

/** A machine outside a cluster, whose state is saved and restored as a whole. */
export class Replica extends Checkpoints {
  declare readonly runner: ReplicaRunner;

  constructor(machine: StateMachine) {
    super(new ReplicaRunner(machine));
  }
}

/** Disables the replica's own restore, so that only the second replica's state round-trips through JSON. */
export const NO_RESTORE: Rules = { ...rulesOf(NEWEST_VERSION), restoresState: false };

/** Applies every upgrade in order, as a new cluster does. Those of a keyed machine are steps of each round instead. */
export function upgraded(machine: StateMachine): Replica {
  const replica = new Replica(machine);
  const { runner } = replica;
  if (runner.isKeyed()) return replica;
  while (runner.version < runner.identity.newest && runner.upgradeFailure === null) replica.upgrade(NO_RESTORE);
  return replica;
}
