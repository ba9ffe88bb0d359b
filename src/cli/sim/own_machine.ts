// What the simulator learns from a machine that `defineMachine` has made.
import type { StateMachine } from "../../node/state/state_machine.ts";

/** The parts of a definition that tests use. */
export interface TestedDefinition {
  readonly commands: object;
  readonly queries: object;
  /** Whether the machine makes its own commands. Otherwise they are guesses. */
  readonly makesCommands: boolean;
  /** Returns a command as text. */
  sample(random: () => number, state: unknown): string;
  /** Throws if the state breaks a rule of its author. */
  check(state: unknown): void;
}

interface Written {
  readonly commands: object;
  readonly queries?: object;
  sample?(random: () => number, state: unknown): unknown;
  check?(state: unknown): void;
}

/** Arguments for machines that make no commands of their own. */
const GUESSES = [undefined, "a", "b", 1, 2, -1];

/** Returns the definition of a machine; `null` if it has none. The machine may come from another copy of the library. */
export function definitionOf(machine: StateMachine): TestedDefinition | null {
  const { definition } = machine as { readonly definition?: Written };
  if (typeof definition?.commands !== "object") return null;
  const { commands, queries = {} } = definition;
  const names = Object.keys(commands);
  const pick = <T>(random: () => number, list: readonly T[]) => list[Math.floor(random() * list.length)];
  return {
    commands,
    queries,
    makesCommands: definition.sample !== undefined,
    sample: (random, state) => {
      const guess = [pick(random, names), pick(random, GUESSES)];
      return JSON.stringify(definition.sample?.(random, state) ?? guess.filter((part) => part !== undefined));
    },
    check: (state) => definition.check?.(state),
  };
}
