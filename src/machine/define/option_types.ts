// The types that `machine` infers from its options.
import type { JsonMembers } from "./json_types.ts";
import type { Arguments, Commands, Moment, Queries } from "./definition.ts";
import type {
  CallConversion,
  Collections,
  KeyedInstance,
  MigrationStep,
  ReadonlyCollections,
  Schema,
  TimersWith,
} from "./collection_types.ts";

// If this were an interface, `withSchema` could not infer it in a machine without actions.
/** The third parameter of a command. `Actions` is the type of the machine's `actions`. */
export type CommandContext<Actions = unknown> = Moment & {
  /** Schedules and cancels commands and actions. */
  readonly timers: TimersWith<Actions>;
};

/** The commands of a machine with these collections and actions. Use it with `satisfies`, which keeps their types. */
export type CommandsOf<S extends Schema, Actions = unknown> = Readonly<
  Record<string, (collections: Collections<S>, argument: never, context: CommandContext<Actions>) => unknown>
>;

/** The queries of a machine with these collections. Use it with `satisfies`, which keeps their types. */
export type QueriesOf<S extends Schema> = Queries<ReadonlyCollections<S>>;

/**
 * Commands or queries as their callers see them: only the argument and the result. An argument without a type, as in
 * `sweep(db, _, { now })`, counts as none.
 */
export type CallSignatures<Calls> = {
  readonly [Name in keyof Calls]: Calls[Name] extends (...all: never) => infer Result
    ? Arguments<Calls[Name]> extends [never] ? (collections: unknown) => Result
    : Arguments<Calls[Name]> extends [...infer Argument] ? (collections: unknown, ...argument: Argument) => Result
    : never
    : never;
};

/** Demands nothing, but lets the compiler infer the names of an object's properties. See {@link InferredCalls}. */
export type InferNames<Name extends PropertyKey> = [Name] extends [PropertyKey] ? unknown : Record<Name, unknown>;

/**
 * `Calls`, if the compiler has inferred it. After a mistake in the options of `machine`, it infers only the names. The
 * calls then take any argument, and their answers fit any type, or every caller would have an error too.
 */
export type InferredCalls<Calls, Name extends PropertyKey> = string extends keyof Calls
  ? Readonly<Record<Name, (collections: never, argument?: unknown) => never>>
  : Calls;

/** What a version has changed since the one before it. */
export interface MachineVersion<Name extends PropertyKey = string> {
  /** The step or steps that convert the stored data. Leave it out if no item changes. */
  readonly data?: MigrationStep<Name> | readonly MigrationStep<Name>[];
  /**
   * The commands and queries whose name, argument or answer has changed, by their previous names, or `{}` for none. The
   * conversions serve old processes, old web pages and waiting timers. A removed call has `null`.
   * One that uses a collection which `data` converts, but has not changed, has `"same"`.
   */
  readonly calls: Readonly<Record<string, CallConversion | "same" | null>>;
}

/** The options of `machine`. Values, arguments and results must be JSON. */
export interface MachineDefinition<
  S extends Schema,
  Calls,
  Asks,
  Actions = unknown,
  CommandName extends PropertyKey = never,
  QueryName extends PropertyKey = never,
  Later = never,
> {
  /** The machine's name, which must be the same on all nodes. */
  readonly name: string;
  /** The data, each part declared with `collection`. It starts empty. */
  readonly collections: S & NoInfer<JsonMembers<S, Later>>;
  /** The side effects that commands can schedule, each declared with `action`. */
  readonly actions?: Actions & NoInfer<JsonMembers<Actions, Later>>;
  /** The functions that change the collections. One that throws changes nothing. */
  readonly commands: Calls & InferNames<CommandName> & NoInfer<JsonMembers<Calls, Later>>;
  /** The functions that read the collections. */
  readonly queries?: Asks & InferNames<QueryName> & NoInfer<JsonMembers<Asks, Later>>;
  /**
   * The commands that the cluster runs periodically, without an argument. Each is due whenever `now` reaches a multiple
   * of `everyMs`, so `{ report: { everyMs: 86_400_000 } }` runs `report` at midnight UTC.
   */
  readonly recurring?: NoInfer<
    {
      readonly [Name in keyof Calls]?: [] extends Arguments<CallSignatures<Calls>[Name]>
        ? { readonly everyMs: number } | undefined
        : "a recurring command cannot have an argument";
    }
  >;
  /**
   * Each change in the shape of the stored items or of a call, numbered from 2. The last is the machine's version. An
   * optional field, a new collection, index or call, and changed code need none.
   */
  readonly versions?: Readonly<Record<number, MachineVersion<NoInfer<keyof S>>>>;
  /**
   * Identifies this build, as a commit does. Only a build that a majority has runs calls. The default is a hash of the
   * code, so set this if each host bundles the code itself, or if the machine's logic is in a package.
   */
  readonly buildId?: string | undefined;
  /** How long a call may run, in milliseconds. The node does nothing else meanwhile. The default is 1,000. */
  readonly timeLimitMs?: number | undefined;
  /** How long a repeat with the same idempotency key gets the first answer, in milliseconds. The default is an hour. */
  readonly idempotencyTtlMs?: number | undefined;
  /** Throws or returns `false` if the state violates an invariant. `paxos sim` calls it after each command. */
  check?(collections: ReadonlyCollections<NoInfer<S>>): void;
  /** Generates a random command for `paxos sim`, such as `["add", 5]`. */
  sample?(
    random: () => number,
    collections: ReadonlyCollections<NoInfer<S>>,
  ): readonly [name: string, argument?: unknown];
}

/** The options of `machine` with their defaults, and with `versions` taken apart. */
export interface KeyedDefinition<S extends Schema, Calls, Asks, Actions = unknown>
  extends Omit<MachineDefinition<S, Calls, Asks, Actions>, "versions" | "commands" | "queries" | "recurring"> {
  /** The last of the `versions`, or 1. */
  readonly version: number;
  /** The `data` of each version. */
  readonly migrations: Readonly<Record<number, MigrationStep<never> | readonly MigrationStep<never>[]>>;
  /** The `calls` of each version that have changed. */
  readonly calls: Readonly<Record<number, Readonly<Record<string, CallConversion | null>>>>;
  /** @internal */
  readonly sameCalls: Readonly<Record<number, Readonly<Record<string, "same">>>>;
  /** The functions that change the collections. */
  readonly commands: Calls;
  /** The functions that read the collections. */
  readonly queries?: Asks;
  /** The commands that the cluster runs periodically. */
  readonly recurring?: Readonly<Record<string, { readonly everyMs: number } | undefined>>;
  /** How long a call may run, in milliseconds. */
  readonly timeLimitMs: number;
  /** How long a repeat with the same idempotency key gets the first answer, in milliseconds. */
  readonly idempotencyTtlMs: number;
}

/** The class that `machine` returns. */
export interface KeyedMachineClass<
  S extends Schema,
  Calls extends Commands,
  Asks extends Queries,
  Actions = unknown,
> {
  /** Creates a machine with an empty store of its own. */
  new (): KeyedInstance<S, Calls, Asks, Actions>;
  /** The definition, from which clients take the version and the types of the calls. */
  readonly definition: KeyedDefinition<S, Calls, Asks, Actions>;
}
