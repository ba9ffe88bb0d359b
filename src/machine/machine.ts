/**
 * Replicated programs in a few lines. A machine has a state, commands that change it, and queries that read it. Every node runs the same
 * commands in the same order, so all have the same state.
 *
 * ```ts
 * import { defineMachine } from "@paxos/paxos/machine";
 *
 * const Stock = defineMachine({
 *   name: "stock",
 *   initial: {} as Record<string, number>,
 *   commands: {
 *     add(stock, { item, count }: { item: string; count: number }) {
 *       const left = (stock[item] ?? 0) + count;
 *       if (!(left >= 0)) throw new Error(`not enough of ${item}`);
 *       return stock[item] = left;
 *     },
 *   },
 *   queries: { left: (stock, item: string) => stock[item] ?? 0 },
 * });
 *
 * // Without a cluster, as in a test:
 * const stock = new Stock();
 * console.log(stock.do("add", { item: "chair", count: 3 })); // 3
 * console.log(stock.ask("left", "chair")); // 3
 * ```
 *
 * `paxos serve A --node stock.ts` runs the machine that `stock.ts` exports by default, and `paxos sim --node stock.ts` tests it.
 *
 * @module
 */
import { PLACE, type StateMachine } from "../state/state_machine.ts";
import type { Answer, Arguments, Commands, Definition, Machine, MachineClass, Names, Queries } from "./definition.ts";
import { FunctionMachine, type Functions } from "./functions.ts";
import { type Edition, Versions } from "./versions.ts";

export type {
  Answer,
  Arguments,
  Commands,
  Definition,
  Machine,
  MachineClass,
  Moment,
  Names,
  Queries,
} from "./definition.ts";
export type { Edition } from "./versions.ts";
export type { Applied, Command, StateMachine } from "../state/state_machine.ts";

/** Gives a name and versions to a custom `StateMachine` class. */
export interface ClassDefinition extends Edition {
  /** The class to wrap. */
  readonly class: new () => StateMachine;
}

/** Creates a replicated state machine class from commands and queries. */
export function defineMachine<
  State extends object,
  Calls extends Commands<State>,
  Asks extends Queries<State>,
>(definition: Definition<State, Calls, Asks>): MachineClass<State, Calls, Asks>;
/** Wraps a custom `StateMachine` class with a name and versions. */
export function defineMachine(definition: ClassDefinition): new () => StateMachine;
export function defineMachine<State extends object, Calls extends Commands<State>, Asks extends Queries<State>>(
  definition: Definition<State, Calls, Asks> | ClassDefinition,
): MachineClass<State, Calls, Asks> | (new () => StateMachine) {
  if ("class" in definition) {
    const { class: Custom } = definition;
    return class extends Versions {
      constructor() {
        super(definition, new Custom());
      }
    };
  }
  const functions: Functions = definition;
  return class extends Versions implements Machine<State, Calls, Asks> {
    static readonly definition = definition;
    readonly definition = definition;

    constructor() {
      super(definition, new FunctionMachine(functions));
    }

    do<Name extends Names<Calls>>(name: Name, ...argument: Arguments<Calls[Name]>): Answer<Calls[Name]> {
      const before = JSON.stringify(this.save());
      const { instanceNumber } = this[PLACE];
      this[PLACE] = { ...this[PLACE], instanceNumber: instanceNumber + 1 };
      try {
        return JSON.parse(this.apply({ value: JSON.stringify([name, ...argument]) }, instanceNumber).result ?? "null");
      } catch (error) {
        this.restore(JSON.parse(before));
        throw error;
      }
    }

    ask<Name extends Names<Asks>>(name: Name, ...argument: Arguments<Asks[Name]>): Answer<Asks[Name]> {
      return JSON.parse(this.read(JSON.stringify([name, ...argument])) ?? "null");
    }
  };
}
