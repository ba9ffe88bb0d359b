// The commands for a state machine of the user's own.
import { Random } from "../machine/random.ts";
import type { ClientOperation } from "./checkers/history.ts";
import type { Subject } from "./subject.ts";
import type { World } from "./world/world.ts";

/** Makes the commands of a storm. They have their own random numbers, so the rest of a storm stays the same. */
export class OwnCommands {
  readonly #random: Random;

  /** `seed` is that of the storm. */
  constructor(readonly world: World, readonly subject: Subject, seed: number) {
    this.#random = new Random(seed, 78);
  }

  /** Returns the request of a client, with a command that fits the newest state. */
  instead(operation: ClientOperation): ClientOperation {
    const { sample } = this.subject;
    if (sample === undefined) return operation;
    if (operation.type === "read") return { type: "read" };
    return { type: "write", value: sample(() => this.#random.unit(), this.#newestState()) };
  }

  #newestState(): unknown {
    const nodes = [...this.world.hosts.values()].flatMap(({ node }) => node ?? []);
    const newest = nodes.toSorted((a, b) => b.instanceNumber - a.instanceNumber)[0];
    const state = newest?.state.save().machine ?? this.subject.createMachine?.().save();
    return JSON.parse(JSON.stringify(state));
  }
}
