// The types that `defineMachine` infers from a definition.
import type { StateMachine } from "../node/state/state_machine.ts";

/** The name and the versions of a machine from `defineMachine`. */
export interface Edition {
  /** The machine's name, which must be the same on all nodes. */
  readonly name: string;
  /**
   * Defaults to 1. With `migrations`, it numbers the shape of the data and the calls. Without, increment it whenever a
   * command is added or changes its behaviour.
   */
  readonly version?: number;
  /** The previous version's class, which the cluster runs until all members support this version. */
  readonly previous?: new () => StateMachine;
  /** Migrates the previous version's state. By default the state is kept as is. */
  upgrade?(old: never): unknown;
}

/** How nodes run the functions of one version of a machine from `defineMachine`. */
export interface RunPolicy {
  /**
   * How long a command, a query or `upgrade` may run, in milliseconds. The node does nothing else meanwhile. The
   * default is 5,000.
   */
  readonly timeLimitMs?: number;
  /** Runs each command on every node, instead of once. Commands must then be deterministic, and have no time limit. */
  readonly everyNode?: boolean;
}

/**
 * The ID, the time and the random numbers of a command or a migration step.
 *
 * ```ts
 * import { collection, machine, setTime } from "@paxos/paxos/machine";
 *
 * const Doors = machine({
 *   name: "doors",
 *   collections: { openedAt: collection<string, number>() },
 *   commands: { open: ({ openedAt }, door: string, { now }) => openedAt.set(door, now) },
 *   queries: { openedAt: ({ openedAt }, door: string) => openedAt.get(door) },
 * });
 * const doors = new Doors();
 * setTime(doors, 5000);
 * doors.do("open", "front");
 * console.log(doors.ask("openedAt", "front")); // 5000
 * ```
 */
export interface Moment {
  /** The command's unique ID. */
  readonly id: string;
  /** The cluster time in Unix milliseconds: the median of the members' clocks. It never decreases. */
  readonly now: number;
  /** Returns a pseudorandom number in [0, 1). It is seeded from `id`, so do not use it for secrets. */
  random(): number;
}

/**
 * Functions that mutate the state. If one throws, its changes are rolled back and the client gets the error message. A
 * command is also refused if it is `async` or exceeds a limit. With `initial`, so is an argument that names a property
 * such as `constructor`. This type is for `defineMachine`; with `machine`, use `CommandsOf`.
 */
export type Commands<State, More extends unknown[] = []> = Readonly<
  Record<string, (state: State, argument: never, moment: Moment, ...more: More) => unknown>
>;

/**
 * Functions that read the state. If one throws, the read is refused. In a machine with `initial`, `now` is the time of
 * the last command, and changes to the state are undone. With `machine`, use `QueriesOf`.
 */
export type Queries<State> = Readonly<
  Record<string, (state: State, argument: never, moment: Pick<Moment, "now">) => unknown>
>;

/** The arguments that a caller passes to a command or query: one or none. */
export type Arguments<Call> = Call extends (...all: infer All) => unknown
  ? All extends readonly [unknown] | readonly [] ? []
  : All extends readonly [unknown, (infer Argument)?, ...unknown[]]
    ? undefined extends All[1] ? [argument?: Argument] : [argument: Argument]
  : []
  : never;

/** The result type of a command or query. `undefined` becomes `null`. */
export type Answer<Call> = Call extends (...all: never) => infer Result
  ? Result extends undefined | void ? null : Result
  : never;

/** The names in `Calls`, which is a machine's `commands` or `queries`. A machine without queries has none. */
export type Names<Calls> = string extends keyof Calls ? never : keyof Calls & string;

/** The options of `defineMachine` with `initial`. State, arguments and results must be JSON-serializable. */
export interface Definition<State, Calls extends Commands<State>, Asks extends Queries<State>>
  extends Edition, RunPolicy {
  /** The initial state. */
  readonly initial: State;
  /** The functions that mutate the state. */
  readonly commands: Calls;
  /** The functions that read the state. */
  readonly queries?: Asks;
  /**
   * Migrates the previous version's state. By default the state is kept as is. If it throws, the previous version
   * stays.
   */
  upgrade?(old: never): State;
  /** Throws if the state violates an invariant. `paxos sim` calls it after each command. */
  check?(state: State): void;
  /** Generates a random command for `paxos sim`, such as `["add", 5]`. */
  sample?(random: () => number, state: State): readonly [name: string, argument?: unknown];
}

/** A state machine with typed calls, for programs and tests without a cluster. */
export interface Machine<State, Calls extends Commands<State, [timers: never]>, Asks extends Queries<State>>
  extends StateMachine {
  /** Runs a command and returns its result. If it throws, rolls back the state and rethrows. */
  do<Name extends Names<Calls>>(name: Name, ...argument: Arguments<Calls[Name]>): Answer<Calls[Name]>;
  /** Returns the answer to a query. */
  ask<Name extends Names<Asks>>(name: Name, ...argument: Arguments<Asks[Name]>): Answer<Asks[Name]>;
}

/** The class that `defineMachine` returns for a definition with `initial`. */
export interface MachineClass<State, Calls extends Commands<State>, Asks extends Queries<State>> {
  /** Creates a machine in its initial state. */
  new (): Machine<State, Calls, Asks>;
  /** The definition passed to `defineMachine`. */
  readonly definition: Definition<State, Calls, Asks>;
}
