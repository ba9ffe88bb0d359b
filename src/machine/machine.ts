/**
 * Replicated programs in a few lines. A machine has collections, commands that change them, and queries that read them.
 * One node runs each command, and all apply its writes in the same order.
 *
 * ```ts
 * import { collection, machine, Refusal, setTime } from "@paxos/paxos/machine";
 *
 * const Stock = machine({
 *   name: "stock",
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
 * Schemas, usually from a library such as Zod or Valibot, check the stored items and the arguments:
 *
 * ```ts
 * import { collection, machine, type StandardSchema, withSchema } from "@paxos/paxos/machine";
 *
 * const directory = (Member: StandardSchema<{ email: string }>) =>
 *   machine({
 *     name: "directory",
 *     collections: {
 *       members: collection({ value: Member }).index("byEmail", (member) => [member.email], { unique: true }),
 *     },
 *     commands: { join: withSchema(Member, ({ members }, member, { id }) => members.set(id, member)) },
 *   });
 * ```
 *
 * `versions` convert the data and the calls of earlier releases, and `migrate` converts data in a test:
 *
 * ```ts
 * import { collection, each, eachTimer, machine, migrate, setTime, walk } from "@paxos/paxos/machine";
 *
 * const Shop = machine({
 *   name: "shop",
 *   collections: { prices: collection<string, number>() },
 *   commands: { withdraw: ({ prices }, { item }: { item: string }) => prices.delete(item) },
 *   queries: { all: ({ prices }) => prices.scan() },
 *   versions: {
 *     2: {
 *       data: [
 *         walk("prices", ({ prices }, [item, euros]: [string, number]) => {
 *           if (euros === 0) prices!.delete(item);
 *         }),
 *         eachTimer("withdraw", (item: string) => ({ item })),
 *         each("prices", (euros: number) => Math.round(euros * 100)),
 *       ],
 *       calls: { withdraw: {}, all: {} }, // Both have changed, so callers of version 1 are refused.
 *     },
 *   },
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
 * import { action, claimActions, collection, collectionsOf, enforceLimits, machine } from "@paxos/paxos/machine";
 *
 * const Office = machine({
 *   name: "office",
 *   collections: { printed: collection<string, true>() },
 *   actions: { print: action<string>() },
 *   commands: {
 *     submit: (_, file: string, { now, timers }) => timers.schedule(now, "print", file),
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
import { StandaloneMachine } from "./define/standalone_machine.ts";
import { Declaration } from "./define/declaration.ts";
import type * as collections from "./define/collection_types.ts";
import type * as types from "./define/option_types.ts";
import { definitionOf } from "./define/options.ts";

export type * from "./define/definition.ts";
export type * from "./define/collection_types.ts";
export type * from "./actions/definition.ts";
export type * from "./define/option_types.ts";
export type * from "./define/json_types.ts";
export { action } from "./actions/declaration.ts";
export { claimActions } from "./actions/testing.ts";
export { collectionsOf, enforceLimits } from "./define/standalone.ts";
export { migrate, type OldData } from "./migrations/migrate.ts";
export { each, eachTimer, walk } from "./migrations/steps.ts";
export { Refusal } from "./define/refusal.ts";
export type { StandardSchema } from "./define/schema.ts";
export { withSchema } from "./define/with_schema.ts";
export { setTime } from "./define/standalone.ts";
export type { Applied, Command } from "../store/state_machine.ts";
export type { Replicable } from "./program.ts";

/**
 * Declares a {@link Collection}. Give it schemas, as in `collection({ key: z.string(), value: Order })`, so that a node
 * can compare the code with the stored items. The types of the keys and values are inferred from them.
 */
export function collection<K extends collections.Key, Value>(
  options: collections.CollectionOptions<K, Value>,
): collections.CollectionDeclaration<K, Value>;
/** Declares a {@link Collection} without schemas, as in `collection<string, Order>()`. Nothing checks its items. */
export function collection<K extends collections.Key, Value>(): collections.CollectionDeclaration<K, Value>;
// With one signature, `names.map(collection)` would no longer compile.
export function collection(options?: unknown): unknown {
  return new Declaration(options);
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
  S extends collections.Schema,
  Calls extends types.CommandsOf<S, Actions>,
  Asks extends types.QueriesOf<S>,
  Actions = unknown,
  CommandName extends PropertyKey = never,
  QueryName extends PropertyKey = never,
  Later = unknown,
>(
  definition: types.MachineDefinition<S, Calls, Asks, Actions, CommandName, QueryName, Later>,
): types.KeyedMachineClass<
  S,
  types.CallSignatures<types.InferredCalls<Calls, CommandName>>,
  types.CallSignatures<types.InferredCalls<Asks, QueryName>>,
  Actions
> {
  const checked = definitionOf(definition as never);
  return class extends StandaloneMachine {
    static readonly definition = checked;

    constructor() {
      super(checked);
    }
  } as never;
}
