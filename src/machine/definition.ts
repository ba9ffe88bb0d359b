// The types of machines. All of them follow from the definition.
import type { Edition } from "./versions.ts";
import type { StateMachine } from "../node/state/state_machine.ts";

/** When and where a command runs. All of it is the same on every node. */
export interface Moment {
  /** A text that no other command has. */
  readonly id: string;
  /**
   * The time of the cluster, in milliseconds since 1970. It never goes back. It is the median of the members' clocks, and stands still until a
   * majority of them is known.
   */
  readonly now: number;
  /** Returns a random number from 0 to 1, without 1. It follows from `id`, so it is no secret. */
  random(): number;
}

/** Functions that change the state. If one throws, nothing has changed, and the client gets the message. */
export type Commands<State> = Readonly<
  Record<string, (state: State, argument: never, moment: Moment) => unknown>
>;

/** Functions that read the state. They see the time of the last command. */
export type Queries<State> = Readonly<
  Record<string, (state: State, argument: never, moment: Pick<Moment, "now">) => unknown>
>;

/** The arguments that a caller passes to a command or query: one or none. */
export type Arguments<Call> = Call extends (...all: infer All) => unknown
  ? All extends readonly [unknown] | readonly [] ? []
  : All extends readonly [unknown, (infer Argument)?, ...unknown[]]
    ? undefined extends Argument ? [argument?: Argument] : [argument: Argument]
  : []
  : never;

/** What a caller gets from a command or query. Nothing becomes `null`. */
export type Answer<Call> = Call extends (...all: never) => infer Result
  ? Result extends undefined | void ? null : Result
  : never;

/** The names of these commands or queries. A machine without queries has none. */
export type Names<Calls> = string extends keyof Calls ? never : keyof Calls & string;

/** A machine. State, arguments and results must be plain data, because they travel as JSON. */
export interface Definition<State, Calls extends Commands<State>, Asks extends Queries<State>> extends Edition {
  /** The state at the beginning. */
  readonly initial: State;
  /** What changes the state. */
  readonly commands: Calls;
  /** What reads the state. */
  readonly queries?: Asks;
  /** Returns the state of this version, from that of the version before. By default they are alike. */
  upgrade?(old: never): State;
  /** Throws if the state breaks a rule of yours. `paxos sim` calls it after each command. */
  check?(state: State): void;
  /** Returns a command that somebody may send, as in `["add", 5]`. `paxos sim` gets its commands here. */
  sample?(random: () => number, state: State): readonly [name: string, argument?: unknown];
}

/** A state machine with typed calls, for programs and tests without a cluster. */
export interface Machine<State, Calls extends Commands<State>, Asks extends Queries<State>> extends StateMachine {
  /** Runs a command and returns its result. Throws what the command throws, and then nothing has changed. */
  do<Name extends Names<Calls>>(name: Name, ...argument: Arguments<Calls[Name]>): Answer<Calls[Name]>;
  /** Returns the answer to a query. */
  ask<Name extends Names<Asks>>(name: Name, ...argument: Arguments<Asks[Name]>): Answer<Asks[Name]>;
}

/** A class of machines. */
export interface MachineClass<State, Calls extends Commands<State>, Asks extends Queries<State>> {
  /** Creates a machine in its initial state. */
  new (): Machine<State, Calls, Asks>;
  /** What it was made from. */
  readonly definition: Definition<State, Calls, Asks>;
}
