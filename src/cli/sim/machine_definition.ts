// Extracts the command generator and invariant from a state machine built with `defineMachine`.
import type { StateMachine } from "../../state/state_machine.ts";

/** The parts of a definition that the simulator uses. */
export interface TestedDefinition {
  readonly commands: object;
  readonly queries: object;
  /** Whether the definition has a `sample` function. Without one, command arguments are guessed. */
  readonly hasSample: boolean;
  /** Generates a random command, as JSON. */
  sample(random: () => number, state: unknown): string;
  /** Throws if the state violates the user's invariant. */
  check(state: unknown): void;
}

interface UserDefinition {
  readonly commands: object;
  readonly queries?: object;
  sample?(random: () => number, state: unknown): unknown;
  check?(state: unknown): void;
}

/** Command arguments to try when the definition has no `sample`. */
const GUESSES = [undefined, "a", "b", 1, 2, -1];

/** Returns the machine's definition, if any. Avoids `instanceof`, since the user may import another library copy. */
export function definitionOf(machine: StateMachine): TestedDefinition | null {
  const { definition } = machine as { readonly definition?: UserDefinition };
  if (typeof definition?.commands !== "object") return null;
  const { commands, queries = {} } = definition;
  const names = Object.keys(commands);
  const pick = <T>(random: () => number, list: readonly T[]) => list[Math.floor(random() * list.length)];
  return {
    commands,
    queries,
    hasSample: definition.sample !== undefined,
    sample: (random, state) => {
      const guess = [pick(random, names), pick(random, GUESSES)];
      return JSON.stringify(definition.sample?.(random, state) ?? guess.filter((part) => part !== undefined));
    },
    check: (state) => definition.check?.(state),
  };
}
