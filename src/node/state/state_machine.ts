/** A command for the state machine. These descriptions are for `Values`; other machines may use the fields differently. */
export interface Command {
  /** The new value; `null` deletes it. */
  readonly value: string | null;
  /** The name of the value. Without it, the value without a name. */
  readonly key?: string;
  /** Apply the command only if this is the current value. `null` means that there must be no value. */
  readonly expect?: string | null;
  /** Apply the command only if this instance set the current value. */
  readonly expectInstance?: number;
}

/** The result of a command. */
export interface Applied {
  /** Whether it changed the state. */
  readonly applied: boolean;
  /** The result for the client, or the reason why nothing changed. */
  readonly result?: string;
}

/**
 * A replicated state machine. Every node applies the same commands in the same order. So the methods may only depend on the state and their
 * arguments, not on clocks, random numbers or files.
 *
 * ```ts
 * import type { Command, StateMachine } from "@paxos/paxos";
 *
 * // A replicated counter: `paxos serve A --node counter.ts`, then `paxos propose A 5`.
 * export default class Counter implements StateMachine {
 *   #count = 0;
 *   apply({ value }: Command) {
 *     this.#count += Number(value);
 *     return { applied: true, result: String(this.#count) };
 *   }
 *   read = () => String(this.#count);
 *   save = () => this.#count;
 *   restore = (count: unknown) => void (this.#count = count as number);
 * }
 * ```
 */
export interface StateMachine {
  /** Applies a command. `instanceNumber` is the instance that chose it. */
  apply(command: Command, instanceNumber: number): Applied;
  /** Returns the value for this key; `null` if there is none. */
  read(key: string): string | null;
  /** Returns the instance that set this value, if the machine knows it. */
  decidedBy?(key: string): number | null;
  /** Returns the state as plain data. It must fit into a message, so a command that makes it too large is undone on every node. */
  save(): unknown;
  /** Restores what `save` returned. The data has been converted to JSON and back. */
  restore(state: unknown): void;
}

/** Where a command stands in the chain, and when. It is the same on every node. */
export interface CommandPlace {
  /** The instance that chose the command. */
  readonly instanceNumber: number;
  /** The position of the command in that instance, counted from 0. */
  readonly position: number;
  /** The time of the cluster, in milliseconds since 1970. It never goes back. It is 0 until a majority of the members has told its time. */
  readonly now: number;
}

/** The key of a property that the node sets before each `apply` and `read`. Machines without it do not care where they are. */
export const PLACE: unique symbol = Symbol.for("paxos.place") as never;

/** A state machine that wants to know the place of each command. */
export interface PlacedMachine extends StateMachine {
  /** The place of the next command, or of the last one before a `read`. */
  [PLACE]: CommandPlace;
}

/** What a node can run. */
export interface MachineIdentity {
  /** The name of the machine. */
  readonly name: string;
  /** The oldest version that it can run. */
  readonly oldest: number;
  /** The newest one. */
  readonly newest: number;
}

/** What the chain runs. */
export interface RunningMachine {
  /** The name of the machine. */
  readonly name: string;
  /** Its version. */
  readonly version: number;
}

/** The values of `paxos serve`. */
export const USUAL_MACHINE: MachineIdentity = { name: "values", oldest: 1, newest: 1 };

/** A class that has no name. */
export const NAMELESS_MACHINE: MachineIdentity = { name: "own", oldest: 1, newest: 1 };

/** Returns whether these are different machines. A class without a name may have got one since. */
export function isOther(one: string, other: string): boolean {
  if (one === other) return false;
  const names = [one, other];
  return names.includes(USUAL_MACHINE.name) || !names.includes(NAMELESS_MACHINE.name);
}

/** The key of a property that machines with a name have. */
export const VERSIONS: unique symbol = Symbol.for("paxos.versions") as never;

/** A state machine with a name and versions. */
export interface VersionedMachine extends StateMachine {
  /** Its versions. */
  readonly [VERSIONS]: MachineIdentity & {
    /** The version whose commands it runs. The chain decides that. */
    current: number;
    /** Turns the state into that of the next version, whose commands it runs from then on. */
    upgrade(): void;
  };
}
