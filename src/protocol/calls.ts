// What a node tells its peers about slow calls of the state machine.
import type { Output, Update } from "../state/entry.ts";

/**
 * Updates with the outputs that they had in an instance, at a cluster time.
 *
 * @internal
 */
export interface CommandRun {
  readonly instanceNumber: number;
  readonly now: number;
  readonly updates: readonly Update[];
  readonly outputs: readonly (Output | null)[];
}

/**
 * Identifies a command or query with its argument, and has the reason for its client.
 *
 * @internal
 */
export interface Overlong {
  readonly id: string;
  /** Its kind and name, as in "the command add". */
  readonly name: string;
  readonly text: string;
}
