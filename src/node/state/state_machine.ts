/**
 * A command for the state machine. These descriptions are for `Values`; other machines may use the fields differently.
 */
export interface Command {
  /** The new value; `null` deletes it. */
  readonly value: string | null;
  /** The key. Defaults to the empty key. */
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
 * A replicated state machine. Every node applies the same commands in the same order. So the methods may only depend on
 * the state and their arguments, not on clocks, random numbers or files.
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
  /**
   * Returns the state as plain data. It must fit into a message, so a command that makes it too large is undone on
   * every node.
   */
  save(): unknown;
  /** Restores what `save` returned. The data has been converted to JSON and back. */
  restore(state: unknown): void;
}

/** A command's position in the chain and its timestamp. Identical on every node. */
export interface CommandPlace {
  /** The instance that chose the command. */
  readonly instanceNumber: number;
  /** The position of the command in that instance, counted from 0. */
  readonly position: number;
  /** The cluster time in Unix milliseconds. It never decreases, and is 0 until a quorum of clocks is known. */
  readonly now: number;
  /**
   * Shows `sim` a result before it becomes JSON.
   *
   * @internal
   */
  readonly onResult?: (name: string, result: unknown) => void;
}

/** If a machine has this property, the node sets it to a `CommandPlace` before each `apply` and `read`. */
export const PLACE: unique symbol = Symbol.for("paxos.place") as never;

/** A state machine that receives the position and timestamp of each command. */
export interface PlacedMachine extends StateMachine {
  /** The position and timestamp of the command or read that is about to run. */
  [PLACE]: CommandPlace;
}

/** A state machine's name and the range of versions that a node supports. */
export interface MachineIdentity {
  /** The name of the machine. */
  readonly name: string;
  /** The oldest supported version. */
  readonly oldest: number;
  /** The newest supported version. */
  readonly newest: number;
}

/** The state machine that is active in the cluster. */
export interface RunningMachine {
  /** The name of the machine. */
  readonly name: string;
  /** The active version. */
  readonly version: number;
}

/** Identifies `Values`, the built-in key-value store. */
export const USUAL_MACHINE: MachineIdentity = { name: "values", oldest: 1, newest: 1 };

/** Identifies a custom class that was not named with `defineMachine`. */
export const NAMELESS_MACHINE: MachineIdentity = { name: "own", oldest: 1, newest: 1 };

/**
 * Returns whether two machine names conflict. An unnamed class matches any custom machine, since it may be named later.
 */
export function isOther(one: string, other: string): boolean {
  if (one === other) return false;
  const names = [one, other];
  return names.includes(USUAL_MACHINE.name) || !names.includes(NAMELESS_MACHINE.name);
}

/**
 * The property of `ChainState` that applies updates to the older kinds of machine.
 *
 * @internal
 */
export const OLDER_KINDS: unique symbol = Symbol("older kinds");

/** The property through which a named machine exposes its versions. */
export const VERSIONS: unique symbol = Symbol.for("paxos.versions") as never;

/**
 * How nodes run the commands and queries of one version of a machine.
 *
 * @internal
 */
export interface Policy {
  readonly timeLimitMs: number;
  readonly everyNode: boolean;
  readonly idempotencyTtlMs?: number | undefined;
  readonly cutsLongArguments?: boolean | undefined;
}

/** A state machine with a name and versions. */
export interface VersionedMachine extends StateMachine {
  /** The supported versions, and the means to switch between them. */
  readonly [VERSIONS]: MachineIdentity & {
    /** The active version, as decided by the chain. */
    current: number;
    /**
     * The versions that keep their state in the store, oldest first, each with its code as text for nodes to compare.
     */
    readonly keyed?: readonly ({ version: number } & Record<"names" | "source" | "upgrade", string>)[];
    /**
     * Returns `null` for a class. A machine from an earlier release of the library lacks this method.
     *
     * @internal
     */
    policyOf?(version: number): Policy | null;
    /** Migrates the state to the next version and activates that version. */
    upgrade(): void;
  };
}
