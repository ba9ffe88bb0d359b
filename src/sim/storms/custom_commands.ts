// Workload for a user-defined state machine.
import { Random } from "../../machine/define/random.ts";
import type { ClientOperation } from "../checkers/history.ts";
import { type MachineView, machineView } from "./machine_view.ts";
import type { Subject } from "./subject.ts";
import { getOrInsert } from "../world/get_or_insert.ts";
import { BUILD } from "../world/host.ts";
import type { World } from "../world/world.ts";

/** Generates commands from a separate random stream, so that they do not perturb the rest of the storm. */
export class CustomCommands {
  readonly #random: Random;
  readonly #views = new Map<Subject, MachineView>();

  constructor(readonly world: World, readonly subject: Subject, seed: number) {
    this.#random = new Random(seed, 78);
  }

  /** Replaces a planned write with a command sampled for the latest state, if the subject has a sampler. */
  substitute(operation: ClientOperation): ClientOperation {
    if (this.subject.sample === undefined) return operation;
    return operation.type === "read" ? { type: "read" } : { type: "write", value: this.sample() };
  }

  /** The subject must have a sampler. */
  sample(): string {
    const { subject, subject: { earlierBuilds } } = this;
    // Clients are deployed along with the hosts, so they too have different builds.
    const build = earlierBuilds?.[this.#random.pick([...this.world.hosts.values()])[BUILD]] ?? subject;
    return build.sample!(() => this.#random.unit(), this.#newestState(build));
  }

  /** Falls back to the empty state while the build cannot read the data. */
  #newestState(build: Subject): object {
    const nodes = [...this.world.hosts.values()].flatMap(({ node }) => node ?? []);
    const newest = nodes.toSorted((a, b) => b.instanceNumber - a.instanceNumber)[0];
    const view = getOrInsert(this.#views, build, () => machineView(build));
    return view(newest?.state.save().machine) ?? view()!;
  }
}
