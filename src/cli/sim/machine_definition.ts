// Extracts the command generator and invariant from a state machine's definition.
import { synchronous } from "../../machine/define/calls.ts";
import type { MachineDefinition, Schema } from "../../machine/machine.ts";
import { standaloneOf } from "../../machine/define/standalone.ts";
import { oldestFor } from "../../machine/migrations/call_changes.ts";
import type { Replicable } from "../../machine/program.ts";
import { bind, Call, withoutUndefined } from "../../machine/run/call.ts";

/** The parts of a definition that the simulator uses. */
export interface TestedDefinition {
  readonly commands: object;
  readonly version: number;
  /** Whether the definition has a `sample` function. Without one, command arguments are guessed. */
  readonly hasSample: boolean;
  /** Generates a random command, as JSON. */
  sample(random: () => number, collections: unknown): string;
  /** Throws if the collections violate the user's invariant. */
  check(collections: unknown): void;
}

interface UserDefinition {
  readonly version: number;
  readonly commands: object;
  sample?(random: () => number, collections: unknown): readonly unknown[];
  check?(collections: unknown): unknown;
}

/** Command arguments to try when the definition has no `sample`. */
const GUESSES = [undefined, "a", "b", 1, 2, -1];

export function definitionOf(machine: Replicable): TestedDefinition {
  const definition: UserDefinition = Object(machine).definition;
  const { commands, version } = definition;
  const names = Object.keys(commands);
  const pick = <T>(random: () => number, list: readonly T[]) => list[Math.floor(random() * list.length)];
  return {
    commands,
    version,
    hasSample: definition.sample !== undefined,
    sample: (random, collections) => {
      const guess = [pick(random, names), pick(random, GUESSES)];
      return JSON.stringify(withoutUndefined(definition.sample?.(random, collections) ?? guess));
    },
    check: (collections) => {
      const result = synchronous("check", definition.check?.(collections), "check");
      if (result === false) throw new Error("check returned false");
    },
  };
}

/** Returns the options of `machine()` that give this definition, so that a variant of it can be defined. */
export function optionsOf(definition: object): MachineDefinition<Schema, object, object> {
  const { version: _, migrations, calls, sameCalls, ...options } = Object(definition);
  const versions = Object.entries(migrations).map(([version, data]) => {
    return [version, { data, calls: { ...calls[version], ...sameCalls[version] } }];
  });
  return { ...options, versions: Object.fromEntries(versions) };
}

/**
 * Returns the machine's `sample`, with each call bound to the machine's version. Nodes refuse an unbound call that a
 * version has changed.
 */
export function boundSampleOf(machine: Replicable): TestedDefinition["sample"] {
  const { sample, version } = definitionOf(machine);
  const sinceOf = (name: string) => oldestFor(standaloneOf(machine).definition, "commands", name, version);
  return (...given) => {
    const call = sample(...given);
    return bind(call, { since: Math.max(1, ...new Call("command", call).names.map(sinceOf)), version });
  };
}
