/**
 * Replicated programs in a few lines. A machine has collections, commands that change them, and queries that read them.
 * One node runs each command, and all apply its writes in the same order.
 *
 * ```ts
 * import { collection, defineMachine, Refusal, setTime } from "@paxos/paxos/machine";
 *
 * const Stock = defineMachine({
 *   name: "stock",
 *   migrations: {},
 *   collections: { stock: collection<string, number>() },
 *   commands: {
 *     add({ stock }, { item, count }: { item: string; count: number }) {
 *       const left = (stock.get(item) ?? 0) + count;
 *       if (!(left >= 0)) throw new Refusal({ item }, `not enough of ${item}`);
 *       stock.set(item, left);
 *       return left;
 *     },
 *   },
 *   queries: { left: ({ stock }, item: string) => stock.get(item) ?? 0 },
 * });
 *
 * // Without a cluster, as in a test:
 * const stock = new Stock();
 * setTime(stock, Date.UTC(2030, 0)); // for commands that use `now`
 * console.log(stock.do("add", { item: "chair", count: 3 })); // 3
 * console.log(stock.ask("left", "chair")); // 3
 * ```
 *
 * `paxos serve A --node stock.ts` runs the machine that `stock.ts` exports by default, and `paxos sim --node stock.ts`
 * tests it.
 *
 * `withSchema` validates an argument. The schema usually comes from a library such as Zod or Valibot:
 *
 * ```ts
 * import { collection, defineMachine, type StandardSchema, withSchema } from "@paxos/paxos/machine";
 *
 * const directory = (email: StandardSchema<string>) =>
 *   defineMachine({
 *     name: "directory",
 *     migrations: {},
 *     collections: { members: collection<string, true>() },
 *     commands: { join: withSchema(email, ({ members }, address) => members.set(address, true)) },
 *   });
 * ```
 *
 * `migrations` convert the data of earlier versions, and `migrate` runs them in a test:
 *
 * ```ts
 * import { collection, defineMachine, each, eachTimer, migrate, setTime, walk } from "@paxos/paxos/machine";
 *
 * const Shop = defineMachine({
 *   name: "shop",
 *   version: 2,
 *   migrations: {
 *     2: [
 *       walk("prices", ({ prices }, [item, euros]: [string, number]) => {
 *         if (euros === 0) prices!.delete(item);
 *       }),
 *       eachTimer("withdraw", (item: string) => ({ item })),
 *       each("prices", (euros: number) => Math.round(euros * 100)),
 *     ],
 *   },
 *   calls: { 2: { withdraw: {}, all: {} } }, // Both have changed, so callers of version 1 are refused.
 *   collections: { prices: collection<string, number>() },
 *   commands: { withdraw: ({ prices }, { item }: { item: string }) => prices.delete(item) },
 *   queries: { all: ({ prices }) => prices.scan() },
 * });
 * const shop = migrate(new Shop(), {
 *   version: 1,
 *   items: { prices: [["cake", 3], ["tea", 2.5], ["water", 0]] },
 *   timers: [[1000, "withdraw", "cake"]],
 * });
 * setTime(shop, 1000);
 * console.log(shop.ask("all")); // [ [ "tea", 250 ] ]
 * ```
 *
 * A test can apply a node's limits, play the worker of an action, and read the collections:
 *
 * ```ts
 * import { action, claimActions, collection, collectionsOf, defineMachine, enforceLimits } from "@paxos/paxos/machine";
 *
 * const Office = defineMachine({
 *   name: "office",
 *   migrations: {},
 *   collections: { printed: collection<string, true>() },
 *   actions: { print: action<string>() },
 *   commands: {
 *     submit: (_, file: string, { now }, timers) => timers.schedule(now, "print", file),
 *     record: ({ printed }, file: string) => printed.set(file, true),
 *   },
 * });
 * const office = enforceLimits(new Office());
 * office.do("submit", "report.pdf");
 * for (const job of claimActions(office, "print")) job.finish(["record", job.argument]);
 * console.log(collectionsOf(office).printed.count()); // 1
 * ```
 *
 * @module
 */
import { type CommandPlace, PLACE, type StateMachine } from "../node/state/state_machine.ts";
import type { Commands, Definition, Edition, MachineClass, Queries } from "./definition.ts";
import { FunctionMachine, type Functions } from "./older/functions.ts";
import type * as keyed from "./keyed/definition.ts";
import { Declaration } from "./keyed/declaration.ts";
import { runMaintenance } from "./migrations/migrate.ts";
import { type KeyedFunctions, KeyedMachine } from "./keyed/keyed_machine.ts";
import { tieUpgradeToVersion, withOwnUpgrade } from "./older/own_upgrade.ts";
import { DUE } from "./timers/due.ts";
import { Versions } from "./versions.ts";
import { applyWithinLimits, readWithinLimits } from "./node_limits.ts";
import type * as strict from "./strict/definition.ts";
import { strictDefinition } from "./strict/options.ts";
import { fromJson } from "../node/state/json.ts";

export type * from "./definition.ts";
export type * from "./keyed/definition.ts";
export type * from "./actions/definition.ts";
export type * from "./strict/definition.ts";
export { action } from "./actions/declaration.ts";
export { claimActions } from "./actions/testing.ts";
export { collectionsOf } from "./keyed/standalone.ts";
export { enforceLimits } from "./node_limits.ts";
export { migrate, type OldData } from "./migrations/migrate.ts";
export { each, eachTimer, walk } from "./migrations/steps.ts";
export { Refusal } from "./refusal.ts";
export { type StandardSchema, withSchema } from "./schema.ts";
export type { Applied, Command, StateMachine } from "../node/state/state_machine.ts";

/** Gives a name and versions to a custom `StateMachine` class. */
export interface ClassDefinition extends Edition {
  /** The class to wrap. */
  readonly class: new () => StateMachine;
}

/**
 * Declares a {@link Collection}. Give it schemas, as in `collection({ key: z.string(), value: Order })`, so that a node
 * can compare the code with the stored items. `collection<string, Order>()` has only types, which nothing checks.
 */
export function collection<K extends keyed.Key, Value>(
  options?: keyed.CollectionOptions<K, Value>,
): keyed.CollectionDeclaration<K, Value> {
  return new Declaration(options) as unknown as keyed.CollectionDeclaration<K, Value>;
}

/**
 * Creates a state machine. A command receives each {@link Collection} by name, then its argument, and then the
 * {@link CommandContext}.
 *
 * ```ts
 * import { collection, machine } from "@paxos/paxos/machine";
 *
 * const Votes = machine({
 *   name: "votes",
 *   collections: { votes: collection<string, number>() },
 *   commands: { vote: ({ votes }, drink: string) => votes.set(drink, (votes.get(drink) ?? 0) + 1) },
 *   queries: { all: ({ votes }) => votes.scan() },
 * });
 * const votes = new Votes();
 * votes.do("vote", "tea");
 * console.log(votes.ask("all")); // [ [ "tea", 1 ] ]
 * ```
 */
export function machine<
  S extends keyed.Schema,
  Calls extends strict.CommandsOf<S, Actions>,
  Asks extends strict.QueriesOf<S>,
  Actions = unknown,
>(
  definition: strict.MachineDefinition<S, Calls, Asks, Actions>,
): keyed.KeyedMachineClass<S, strict.CommandSignatures<Calls>, Asks, Actions> {
  return defineMachine(strictDefinition(definition as never) as never) as never;
}

/**
 * Creates the older kind of machine, whose state is a single object of up to 300 kB that replaces the key-value store.
 * Give a new machine `collections` and `migrations: {}` instead of `initial`, as the next overload shows.
 */
export function defineMachine<
  State extends object,
  Calls extends Commands<State>,
  Asks extends Queries<State>,
>(definition: Definition<State, Calls, Asks>): MachineClass<State, Calls, Asks>;
/**
 * Creates a state machine whose state is collections in the key-value store. Give it `migrations`, even if that is
 * empty, so that you can deploy changed code without a new version.
 *
 * A command receives each {@link Collection} by name, then its argument, the {@link Moment} and the {@link Timers}.
 *
 * ```ts
 * import { collection, defineMachine } from "@paxos/paxos/machine";
 *
 * const Votes = defineMachine({
 *   name: "votes",
 *   migrations: {},
 *   collections: { votes: collection<string, number>() },
 *   commands: { vote: ({ votes }, drink: string) => votes.set(drink, (votes.get(drink) ?? 0) + 1) },
 *   queries: { all: ({ votes }) => votes.scan() },
 * });
 * const votes = new Votes();
 * votes.do("vote", "tea");
 * console.log(votes.ask("all")); // [ [ "tea", 1 ] ]
 * ```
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

/**
 * Sets the `now` of a machine without a cluster, in Unix milliseconds. Its clock starts at 0, and moves only when it is
 * set.
 *
 * The timers and recurring commands that are due then run once, with this `now`. If some fail, the first error is
 * thrown after the last timer. {@link Timers} has an example.
 */
export function setTime(machine: StateMachine, now: number): void {
  if (!Number.isSafeInteger(now)) throw new Error(`the time is ${now}: use whole Unix milliseconds`);
  if (!(PLACE in machine)) throw new Error("this has no clock: pass an instance of a class from defineMachine");
  // Recurrences begin before the clock moves, as they would in a cluster that has been running.
  if (DUE in machine) runMaintenance(machine as Versions);
  machine[PLACE] = { ...machine[PLACE] as CommandPlace, now };
  const failures = ((machine as Partial<Versions>)[DUE]?.(now) ?? []).flatMap((timer) => {
    const { instanceNumber } = machine[PLACE] as CommandPlace;
    machine[PLACE] = { instanceNumber: instanceNumber + 1, position: 0, now };
    const { applied, result } = machine.apply(timer, instanceNumber);
    return applied || result === undefined ? [] : [`the timer ${timer.value} has failed: ${result}`];
  });
  if (failures.length > 0) throw new Error(failures[0]);
}
