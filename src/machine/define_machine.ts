// Builds the class of a state machine from its definition. `machine` is a layer over this.
import { fromJson } from "../node/state/json.ts";
import { PLACE, type StateMachine } from "../node/state/state_machine.ts";
import type { Commands, Definition, Edition, MachineClass, Queries } from "./definition.ts";
import type * as keyed from "./keyed/definition.ts";
import { type KeyedFunctions, KeyedMachine } from "./keyed/keyed_machine.ts";
import { applyWithinLimits, readWithinLimits } from "./node_limits.ts";
import { FunctionMachine, type Functions } from "./older/functions.ts";
import { tieUpgradeToVersion, withOwnUpgrade } from "./older/own_upgrade.ts";
import { Versions } from "./versions.ts";

/** Gives a name and versions to a custom `StateMachine` class. */
export interface ClassDefinition extends Edition {
  /** The class to wrap. */
  readonly class: new () => StateMachine;
}

/**
 * Creates the older kind of machine, whose state is a single object of up to 300 kB that replaces the key-value store.
 * Use `machine` for new code.
 */
export function defineMachine<
  State extends object,
  Calls extends Commands<State>,
  Asks extends Queries<State>,
>(definition: Definition<State, Calls, Asks>): MachineClass<State, Calls, Asks>;
/**
 * Creates a state machine with collections, without the safe defaults of `machine`. Use `machine` for new code: it
 * stores the same data, so moving to it is an ordinary deploy.
 */
export function defineMachine<
  S extends keyed.Schema,
  Calls extends Commands<keyed.Collections<S>, [timers: keyed.TimersWith<Actions>]>,
  Asks extends Queries<keyed.ReadonlyCollections<S>>,
  Actions = unknown,
>(
  definition: keyed.KeyedDefinition<S, Calls, Asks, NoInfer<Calls>, NoInfer<keyof S>, Actions>,
): keyed.KeyedMachineClass<S, Calls, Asks, Actions>;
/** Wraps a custom `StateMachine` class with a name and versions. */
export function defineMachine(definition: ClassDefinition): new () => StateMachine;
export function defineMachine(
  given: Edition & Functions | KeyedFunctions | ClassDefinition,
): new () => StateMachine {
  const definition = tieUpgradeToVersion(given);
  if ("migrations" in given && given.migrations !== undefined && ("class" in given || "initial" in given)) {
    throw new Error(`${definition.name} cannot have migrations without collections: use previous and upgrade`);
  }
  if ("class" in definition) {
    const { class: Custom } = definition;
    return class extends Versions {
      constructor() {
        super(withOwnUpgrade(definition) as Edition, new Custom());
      }
    };
  }
  if (definition.previous && "initial" in definition && "collections" in definition) {
    throw new Error(`${definition.name} has both initial and collections: do not spread a definition with initial`);
  }
  if ("initial" in definition && "recurring" in definition) {
    throw new Error(`${definition.name} cannot have recurring commands with initial: timers need collections`);
  }
  const functions = withOwnUpgrade(definition);
  return class extends Versions {
    static readonly definition = definition;
    readonly definition = definition;

    constructor() {
      const own = "initial" in functions ? new FunctionMachine(functions) : new KeyedMachine(functions);
      super(functions as Edition, own);
    }

    do(...call: unknown[]): unknown {
      // A keyed machine rolls back a failed command itself, so it needs no copy of its state.
      const before = "initial" in functions ? JSON.stringify(this.save()) : null;
      const { instanceNumber } = this[PLACE];
      this[PLACE] = { ...this[PLACE], instanceNumber: instanceNumber + 1 };
      try {
        const { applied, result = "null" } = applyWithinLimits(this, JSON.stringify(call), instanceNumber);
        if (!applied) throw new Error(result);
        return fromJson(result);
      } catch (error) {
        if (before !== null) this.restore(fromJson(before));
        throw error;
      }
    }

    ask(...call: unknown[]): unknown {
      return fromJson(readWithinLimits(this, JSON.stringify(call)) ?? "null");
    }
  };
}
