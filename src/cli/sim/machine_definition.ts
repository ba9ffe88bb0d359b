// Extracts the command generator and invariant from a state machine's definition.
import type { Edition } from "../../machine/definition.ts";
import { synchronous } from "../../machine/handlers.ts";
import { programOf } from "../../node/machine/replicated/program.ts";
import type { StateMachine } from "../../node/state/state_machine.ts";

/** The parts of a definition that the simulator uses. */
export interface TestedDefinition {
  readonly commands: object;
  readonly queries: object;
  readonly version: number;
  readonly hasCalls: boolean;
  /** Whether it comes from `machine()`. */
  readonly isStrict: boolean;
  /** The names under which the collections are stored. */
  readonly storedNames: readonly string[];
  /** Whether the definition has a `sample` function. Without one, command arguments are guessed. */
  readonly hasSample: boolean;
  /** Generates a random command, as JSON. */
  sample(random: () => number, state: unknown, version?: number): string;
  /** Throws if the state violates the user's invariant. Earlier versions are exempt: the newest may fix their bugs. */
  check(state: unknown, version?: number): void;
}

interface UserDefinition extends Edition {
  readonly commands: object;
  readonly queries?: object;
  readonly calls?: object;
  sample?(random: () => number, state: unknown): unknown;
  check?(state: unknown): unknown;
}

/** Command arguments to try when the definition has no `sample`. */
const GUESSES = [undefined, "a", "b", 1, 2, -1];

/** Returns the machine's definition, if any. Avoids `instanceof`, since the user may import another library copy. */
export function definitionOf(machine: StateMachine): TestedDefinition | null {
  const { definition } = machine as { readonly definition?: UserDefinition };
  if (typeof definition?.commands !== "object") return null;
  const { commands, queries = {}, version: newest = 1, previous } = definition;
  const older = previous && definitionOf(new previous());
  const names = Object.keys(commands);
  const pick = <T>(random: () => number, list: readonly T[]) => list[Math.floor(random() * list.length)];
  return {
    commands,
    queries,
    version: newest,
    hasCalls: definition.calls !== undefined,
    isStrict: programOf(machine)?.isStrict ?? false,
    // The library of 0.8 has no `storedAs`, and does not list the names.
    storedNames: programOf(machine)?.collections ?? Object.keys(Object(definition).collections ?? {}),
    hasSample: definition.sample !== undefined,
    sample: (random, state, version = newest) => {
      // Do not guess commands for an older version, because the upgrade need not accept the resulting state. Send "0"
      // instead, which only a machine written as a class takes as a command.
      if (version < newest) return older?.hasSample ? older.sample(random, state, version) : "0";
      const guess = [pick(random, names), pick(random, GUESSES)];
      return JSON.stringify(definition.sample?.(random, state) ?? guess.filter((part) => part !== undefined));
    },
    check: (state, version = newest) => {
      const result = version < newest ? undefined : definition.check?.(state);
      // Only a keyed machine's result is checked. Existing machines with `initial` may return anything, as in
      // `isBroken && fail()`.
      if (!("collections" in definition)) return;
      if (synchronous("check", result, "check") === false) throw new Error("check returned false");
    },
  };
}
