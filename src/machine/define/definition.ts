// The types of calls, and of a machine without a cluster.
import type { Received } from "./json_types.ts";
import type { Replicable } from "../program.ts";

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
  /** Returns a number in [0, 1), from the secure source of the host. In unit tests and `sim`, it is reproducible. */
  random(): number;
}

/** Any machine's commands, as their callers see them. To write commands, use `CommandsOf`. */
export type Commands = Readonly<Record<string, (collections: never, argument: never) => unknown>>;

/** Functions that read collections. If one throws, the query is refused. To write queries, use `QueriesOf`. */
export type Queries<State = never> = Readonly<
  Record<string, (state: State, argument: never, moment: Pick<Moment, "now">) => unknown>
>;

/** The arguments that a caller passes to a command or query: one or none. */
export type Arguments<Call> = Call extends (...all: infer All) => unknown
  ? All extends readonly [unknown] | readonly [] ? []
  : All extends readonly [unknown, (infer Argument)?, ...unknown[]]
    ? undefined extends All[1] ? [argument?: Argument] : [argument: Argument]
  : []
  : never;

/** The result type of a command or query. `undefined` becomes `null`, also in a list, and a `Date` text. */
export type Answer<Call> = Call extends (...all: never) => infer Result
  ? Result extends undefined | void ? null : Received<Result, Call>
  : never;

/** The names in `Calls`, which is a machine's `commands` or `queries`. A machine without queries has none. */
export type Names<Calls> = string extends keyof Calls ? never : keyof Calls & string;

/** A state machine with typed calls, for programs and tests without a cluster. */
export interface Machine<Calls extends Commands, Asks extends Queries> extends Replicable {
  /** Runs a command and returns its result. If it throws, rolls back the state and rethrows. */
  do<Name extends Names<Calls>>(name: Name, ...argument: Arguments<Calls[Name]>): Answer<Calls[Name]>;
  /** Returns the answer to a query. */
  ask<Name extends Names<Asks>>(name: Name, ...argument: Arguments<Asks[Name]>): Answer<Asks[Name]>;
}
