// The steps of a migration that run in pages.
import type { Moment } from "../define/definition.ts";
import type { Countable, Key, PagedStep, Timers, UntypedCollection } from "../define/collection_types.ts";
import { type DataModel, TIMERS } from "../program.ts";
import { isClosedBy, type PendingStep } from "../deploys/layout.ts";

/**
 * Converts each item of a collection, while the machine keeps serving. Calls convert what they read until the migration
 * has reached it, so `convert` must always give the same value for the same item. A result that does not fit the
 * collection's schema halts the migration, as an exception does.
 *
 * `convert` must keep or read each field of an item, unless `drops` lists it, as in `{ drops: ["note", "lines.tax"] }`.
 *
 * ```ts
 * import { collection, each, machine, migrate } from "@paxos/paxos/machine";
 *
 * const Shop = machine({
 *   name: "shop",
 *   collections: { prices: collection<string, number>() },
 *   commands: {},
 *   queries: { price: ({ prices }, item: string) => prices.get(item) },
 *   versions: {
 *     2: {
 *       data: each("prices", (euros: number) => Math.round(euros * 100)),
 *       calls: { price: { answer: (cents: number | null) => cents && cents / 100 } },
 *     },
 *   },
 * });
 * const shop = migrate(new Shop(), { version: 1, items: { prices: [["tea", 2.5]] } });
 * console.log(shop.ask("price", "tea")); // 250
 * ```
 */
export function each<Old, K extends Key = Key>(
  collection: string,
  convert: (value: Old, key: K) => unknown,
  options?: { readonly drops: readonly string[] },
): PagedStep {
  return { kind: "each", target: collection, run: convert, drops: options?.drops };
}

/**
 * Visits each item of a collection once, to move, delete or sum up items. `visit` may change that item and any other
 * collection. All calls are unavailable meanwhile, unless `uses` lists the other collections that it needs. Then only
 * the calls that touch one of its collections wait, and it gets the timers only with `timers: true`.
 */
export function walk<Old, K extends Key = Key>(
  collection: string,
  visit: (
    collections: Readonly<Record<string, UntypedCollection & Countable<Key>>>,
    item: [key: K, value: Old],
    moment: Moment,
    timers: Timers,
  ) => void,
  options?: { readonly uses: readonly string[]; readonly timers?: boolean },
): PagedStep {
  if (options === undefined) return { kind: "walk", target: collection, run: visit };
  if (!Array.isArray(options.uses)) {
    throw new Error('the options of walk need a list of collections: { uses: ["NAME"] }');
  }
  const uses = [...new Set([collection, ...options.uses, ...options.timers ? [TIMERS] : []])];
  return { kind: "walk", target: collection, run: visit, uses };
}

/**
 * Converts the argument of each waiting or failed timer of a command. Calls are unavailable meanwhile. `drops` is as
 * for {@link each}.
 */
export function eachTimer<Old>(
  command: string,
  convert: (argument: Old) => unknown,
  options?: { readonly drops: readonly string[] },
): PagedStep {
  return { kind: "eachTimer", target: command, run: convert, drops: options?.drops };
}

// A `walk` with `uses` gets only what it has closed. Closing a collection on its first use would be too late, because a
// command may already have read it half filled.

/** Returns the collections and timers for a step. Those that it has not declared throw. */
export function onlyUsed(
  { uses }: PendingStep,
  collections: Readonly<Record<string, object>>,
  timers: Timers,
): readonly [object, Timers] {
  if (uses === undefined) return [collections, timers];
  const refuse = (what: string, remedy: string) => (): never => {
    throw new Error(`walk has not declared ${what}: add ${remedy}`);
  };
  // A renamed collection is there under both names.
  const used = uses.map((name) => collections[name]);
  for (const name of Object.getOwnPropertyNames(collections).filter((name) => !used.includes(collections[name]))) {
    Object.defineProperty(collections, name, {
      enumerable: false,
      get: refuse(`the collection ${name}`, "it to uses"),
    });
  }
  const refuseTimers = refuse("the timers", "timers: true to its options");
  return [collections, uses.includes(TIMERS) ? timers : { schedule: refuseTimers, cancel: refuseTimers }];
}

/** Closes what a fix of an unfinished step has added to its `uses`. Nothing that is closed opens early. */
export function withDeclaredUses(steps: readonly PendingStep[], model: DataModel): readonly PendingStep[] {
  return steps.map(({ uses, ...rest }, position) => {
    if (uses === undefined) return rest;
    const declared = model.steps.find(({ id }) => id === rest.id)!.uses;
    const step = declared === undefined ? rest : { ...rest, uses: [...new Set([...uses, ...declared])] };
    // Commands have been writing that collection in its later shape, beside items in the shape that the step expects.
    const mixed = steps.slice(position + 1).find(({ target, last }) =>
      last !== undefined && isClosedBy([step], target)
    );
    if (mixed === undefined) return step;
    throw new Error(
      `migration ${step.version} can no longer use ${mixed.target}, which a later step has begun to convert: ` +
        "do that part in a new version",
    );
  });
}
