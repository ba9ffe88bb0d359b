import type { JsonArgument } from "./json_types.ts";
import type { Arguments, Commands, Machine, Moment, Names, Queries } from "./definition.ts";
import type { ActionArgument } from "../actions/definition.ts";
import type { StandardSchema } from "./schema.ts";

/** Text, a whole number, or a list of them. Numbers sort by value, text by code point, and lists part by part. */
export type Key = string | number | readonly (string | number)[];

/** The key of an item in an {@link Index}. Numbers must be finite, and `false` sorts before `true`. */
export type IndexKey = readonly (string | number | boolean)[];

/** A key or, if keys are lists, the first elements of one. */
export type KeyStart<K extends Key | IndexKey> = K extends readonly unknown[] ? Readonly<Partial<K>>
  : K extends string ? string
  : number;

/** Selects items. A bound with only the first parts of a list stands for all keys that start with them. */
export interface Range<K extends Key | IndexKey> {
  /**
   * Only keys that start with this text, or with these parts. To select all, leave it out. `undefined` and `null`
   * throw, because they usually come from a missing argument.
   */
  readonly prefix?: KeyStart<K> | undefined;
  /** Only this key and later ones. */
  readonly from?: KeyStart<K> | undefined;
  /** Only the keys after this one, and after all lists that start with it. To page, use `cursor`. */
  readonly after?: KeyStart<K> | undefined;
  /** Only the keys before this one. */
  readonly before?: KeyStart<K> | undefined;
  /**
   * Continues directly after this complete key in the scan's direction, also if it has been deleted. For the next page,
   * pass the last key of the previous one.
   */
  readonly cursor?: KeyStart<K> | undefined;
  /**
   * The maximum number of items. A call that touches more than 10 MB is refused, so give one unless the range is small.
   */
  readonly limit?: number | undefined;
  /** Returns the last key first. The bounds keep their meaning. */
  readonly reverse?: boolean | undefined;
}

/** A value of a collection. It is a copy, so a change takes effect only through `set`. */
export type Stored<Value> = unknown extends Value ? Value : Readonly<Value>;

/**
 * An ordered map in the store.
 *
 * ```ts
 * import { collection, machine } from "@paxos/paxos/machine";
 *
 * type Line = [user: string, item: string];
 * const Carts = machine({
 *   name: "carts",
 *   collections: { lines: collection<Line, number>() },
 *   commands: {
 *     add: ({ lines }, line: Line) => lines.set(line, (lines.get(line) ?? 0) + 1),
 *     remove: ({ lines }, line: Line) => lines.delete(line),
 *   },
 *   queries: {
 *     items: ({ lines }, user: string) => lines.scan({ prefix: [user], limit: 100 }).map(([[, item]]) => item),
 *   },
 * });
 * const carts = new Carts();
 * carts.do("add", ["ann", "tea"]);
 * carts.do("add", ["ann", "milk"]);
 * carts.do("add", ["bob", "coffee"]);
 * console.log(carts.ask("items", "ann")); // [ "milk", "tea" ]
 * console.log(carts.do("remove", ["bob", "tea"])); // false
 * ```
 */
export interface Collection<K extends Key, Value> {
  /** Returns the value; `undefined` if there is none. */
  get(key: K): Stored<Value> | undefined;
  /** Returns the items of a {@link Range} in key order. */
  scan(range?: Range<K>): [key: K, value: Stored<Value>][];
  /**
   * Stores a value.
   *
   * @throws {Error} If the value is not plain JSON, such as `NaN` or a `Map`, does not fit its schema, or is too large.
   * @throws {Refusal} If another item has the same key in a unique index.
   */
  set(key: K, value: Stored<Value>): void;
  /** Deletes an item, and returns whether it existed. */
  delete(key: K): boolean;
}

/** What the collections and indexes of a machine have besides their other methods. */
export interface Countable<K extends Key | IndexKey> {
  /** Returns how many items `scan` would return, in logarithmic time and without reading them. */
  count(range?: Range<K>): number;
}

/** Refuses to read an index with keys of several lengths: a bound could not tell where the item's key begins. */
export type IfOneLength<Length, Reader, All = Length> = Length extends unknown
  ? [number extends Length ? "any" : All] extends [Length] ? Reader
  : "give all keys of this index the same length: pad the shorter ones, for example with false"
  : never;

/** An index key followed by the key of an item. */
export type IndexBound<Parts extends IndexKey, K extends Key> = readonly [
  ...Parts,
  ...([K] extends [readonly (string | number)[]] ? K : [K & (string | number)]),
];

/**
 * The items of a collection in another order: by the list that the index's function returns, and then by their keys.
 */
export interface Index<Parts extends IndexKey, K extends Key, Value> {
  /**
   * Returns the items of a {@link Range}. A bound has parts of the index key. Except in `prefix`, they can be followed
   * by an item's key. A `cursor` is the whole index key followed by the whole key of the item.
   */
  scan(range?: Range<IndexBound<Parts, K>>): [key: K, value: Stored<Value>][];
}

/** The options of `collection`. A schema only checks: its defaults and transformations are never applied. */
export interface CollectionOptions<K extends Key, Value> {
  /** A Standard Schema for the keys. */
  readonly key?: StandardSchema<unknown, K>;
  /** A Standard Schema for the values. `set` checks it, and so does a starting node for the stored items. */
  readonly value?: StandardSchema<unknown, Value>;
  /** The name under which the items are stored. To rename a collection, give its first name here. */
  readonly storedAs?: string;
}

/** What `collection` returns. */
export interface CollectionDeclaration<K extends Key, Value, Indexes = unknown> {
  /** Exists only for the compiler. */
  readonly type?: Collection<K, Value> & Countable<K> & Indexes;
  /**
   * Adds an {@link Index}, which becomes a property of the collection. `keyOf` returns `undefined` to leave an item
   * out. It must depend only on its arguments. Each node computes the index, so changing it needs no new version.
   *
   * With `unique`, `set` refuses a second item with the same index key. The `data` of that `Refusal` is
   * `{ code: "duplicate", collection, index }`.
   *
   * ```ts
   * import { collection, machine } from "@paxos/paxos/machine";
   *
   * const Shop = machine({
   *   name: "shop",
   *   collections: { orders: collection<number, { email: string }>().index("byEmail", (order) => [order.email]) },
   *   commands: { buy: ({ orders }, { id, email }: { id: number; email: string }) => orders.set(id, { email }) },
   *   queries: {
   *     latest: ({ orders }, email: string) => orders.byEmail.scan({ prefix: [email], reverse: true, limit: 1 }),
   *   },
   * });
   * const shop = new Shop();
   * shop.do("buy", { id: 1, email: "ann@example.com" });
   * shop.do("buy", { id: 2, email: "ann@example.com" });
   * console.log(shop.ask("latest", "ann@example.com")[0]?.[0]); // 2
   * ```
   */
  index<Name extends string, Parts extends readonly [IndexKey[number], ...IndexKey]>(
    name: Name,
    keyOf: (value: Stored<Value>, key: K) => Parts | undefined | null,
    options?: { readonly unique?: boolean },
  ): CollectionDeclaration<
    K,
    Value,
    & Indexes
    & { readonly [_ in Name]: IfOneLength<Parts["length"], Index<Parts, K, Value> & Countable<IndexBound<Parts, K>>> }
  >;
}

/**
 * Commands that the cluster runs later. A command finds them in its third parameter. They are part of the state, so a
 * command that throws schedules and cancels nothing.
 *
 * ```ts
 * import { collection, machine, setTime } from "@paxos/paxos/machine";
 *
 * const Presence = machine({
 *   name: "presence",
 *   collections: { timerIds: collection<string, string>() },
 *   commands: {
 *     ping({ timerIds }, user: string, { now, timers }) {
 *       timers.cancel(timerIds.get(user));
 *       timerIds.set(user, timers.schedule(now + 60_000, "expire", user));
 *     },
 *     expire: ({ timerIds }, user: string) => timerIds.delete(user),
 *   },
 *   queries: { isOnline: ({ timerIds }, user: string) => timerIds.get(user) !== undefined },
 * });
 * const presence = new Presence();
 * presence.do("ping", "ann");
 * console.log(presence.ask("isOnline", "ann")); // true
 * setTime(presence, 60_000);
 * console.log(presence.ask("isOnline", "ann")); // false
 * ```
 */
export interface Timers {
  /**
   * Runs a command once, or offers an action to its workers, when `now` has reached `at`, in Unix milliseconds. Returns
   * the ID of the timer or action.
   *
   * @throws {Error} If `at` looks like a delay, the command is unknown, or the argument is too large, is not
   * JSON, or does not fit its schema.
   */
  schedule<Given extends [argument?: unknown], Later = unknown>(
    at: number,
    name: string,
    ...argument: Given & JsonArgument<Given[0], Later>
  ): string;
  /** Removes a waiting or failed timer, or an unfinished action, and returns whether there was one. */
  cancel(id: string | undefined): boolean;
}

/** The {@link Timers} of a machine with these `actions`. They check the argument of an action. */
export type TimersWith<Actions> = [Names<Actions>] extends [never] ? Timers : Pick<Timers, "cancel"> & {
  schedule<Name extends string, Given extends [argument?: unknown] = [argument?: unknown], Later = unknown>(
    at: number,
    name: Name,
    ...argument: Name extends keyof Actions ? Arguments<(_: unknown, argument: ActionArgument<Actions[Name]>) => void>
      : Given & JsonArgument<Given[0], Later>
  ): string;
};

/** The declarations of a machine's collections, by name. `type` exists only for the compiler. */
export type Schema = Readonly<Record<string, { readonly type?: object }>>;

/** The collections as a command receives them. */
export type Collections<S extends Schema> = { readonly [Name in keyof S]: NonNullable<S[Name]["type"]> };

/** The collections as a query receives them, without the methods that write. */
export type ReadonlyCollections<S extends Schema> = {
  readonly [Name in keyof S]: Omit<Collections<S>[Name], "set" | "delete">;
};

/** A collection in a migration. Today's types do not describe its items, so name their type: `get<OldOrder>(7)`. */
export interface UntypedCollection extends Collection<Key, unknown> {
  /** Returns the value; `undefined` if there is none. */
  get<Value>(key: Key): Value | undefined;
  /** Returns the items of a {@link Range} in key order. */
  scan<Value, K extends Key = Key>(range?: Range<Key>): [key: K, value: Value][];
}

/** A step of a migration that runs in pages: see {@link each}, {@link walk} and {@link eachTimer}. */
export interface PagedStep {
  /** The function that has made this step. */
  readonly kind: "each" | "walk" | "eachTimer";
  /** The name of the collection or command. */
  readonly target: string;
  /** Handles one item or timer. */
  readonly run: (...given: never[]) => unknown;
  /** The only collections that a `walk` closes. */
  readonly uses?: readonly string[];
  /** The fields that an `each` or `eachTimer` may drop without reading them. */
  readonly drops?: readonly string[] | undefined;
}

/** A step of a migration. A plain function runs once, with the limits of a command. */
export type MigrationStep<Name extends PropertyKey = string> =
  | PagedStep
  | ((collections: Readonly<Record<Name, UntypedCollection & Countable<Key>>>, moment: Moment, timers: Timers) => void);

/** Converts a call of the previous version. A part that is left out has not changed; with none, the call cannot run. */
export interface CallConversion {
  /** Its new name. */
  readonly as?: string;
  /** Returns the new argument for an old one. */
  readonly argument?: (old: never) => unknown;
  /** The fields that `argument` may drop without reading them, as for {@link each}. */
  readonly drops?: readonly string[];
  /** Returns the answer that the old caller expects, for a new one. */
  readonly answer?: (answer: never) => unknown;
}

/** A machine without a cluster. Functions such as `claimActions` take their types from it. */
export interface KeyedInstance<
  _S extends Schema,
  Calls extends Commands,
  Asks extends Queries,
  _Actions = unknown,
> extends Machine<Calls, Asks> {}
