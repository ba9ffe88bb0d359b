// Workload for a user-defined state machine.
import { Random } from "../../machine/random.ts";
import type { ClientOperation } from "../checkers/history.ts";
import { type MachineView, machineView } from "./machine_view.ts";
import type { Subject } from "./subject.ts";
import type { World } from "../world/world.ts";

/** Generates commands from a separate random stream, so that they do not perturb the rest of the storm. */
export class CustomCommands {
  readonly #random: Random;
  #view: MachineView | undefined;

  constructor(readonly world: World, readonly subject: Subject, seed: number) {
    this.#random = new Random(seed, 78);
  }

  /** Replaces a planned write with a command sampled for the latest state, if the subject has a sampler. */
  substitute(operation: ClientOperation): ClientOperation {
    const { sample } = this.subject;
    if (sample === undefined) return operation;
    if (operation.type === "read") return { type: "read" };
    return { type: "write", value: sample(() => this.#random.unit(), ...this.#newestState()) };
  }

  #newestState(): ReturnType<MachineView> {
    const nodes = [...this.world.hosts.values()].flatMap(({ node }) => node ?? []);
    const newest = nodes.toSorted((a, b) => b.instanceNumber - a.instanceNumber)[0];
    this.#view ??= machineView(this.subject);
    return this.#view(newest?.state.save().machine, newest?.state.runner.version);
  }
}
