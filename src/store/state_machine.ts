/** A write to the store. With a state machine, one without a key is a call of a command, given as JSON in `value`. */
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

/** A command's position in the chain and its timestamp. */
export interface CommandPlace {
  /** The instance that chose the command. */
  readonly instanceNumber: number;
  /** The position of the command in that instance, counted from 0. */
  readonly position: number;
  /** The cluster time in Unix milliseconds. It never decreases, and is 0 until a quorum of clocks is known. */
  readonly now: number;
  /**
   * The random source of the node that runs the command. Without a node, the numbers follow from the position.
   *
   * @internal
   */
  readonly random?: () => number;
  /**
   * The ID of the cluster. It keeps apart the IDs that equal timers of two clusters derive for their actions.
   *
   * @internal
   */
  readonly clusterId?: string | undefined;
  /**
   * Set if a restore has held the timer or migration, so that all that it schedules is held.
   *
   * @internal
   */
  readonly isHeld?: boolean;
}

/** The property of a machine without a cluster that holds the place of its next call. */
export const PLACE: unique symbol = Symbol.for("paxos.place") as never;
