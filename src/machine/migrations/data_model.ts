// Validates the steps in the `versions` of a definition.
import { type DataModel, type PlannedStep, TIMERS } from "../program.ts";
import type { Schema } from "../define/collection_types.ts";
import type { KeyedDefinition } from "../define/option_types.ts";
import { type DeclaredCollection, storedNameOf } from "../define/declaration.ts";
import { changeIn, isNewName } from "./call_changes.ts";
import { checkDrops } from "./lost_fields.ts";

type Definition = KeyedDefinition<Schema, object, object>;
type Collections = ReadonlyMap<string, DeclaredCollection>;

export type DeclaredStep = PlannedStep & {
  readonly run: (...given: unknown[]) => unknown;
  readonly drops: readonly string[] | undefined;
};

export interface DeclaredModel extends DataModel {
  readonly steps: readonly DeclaredStep[];
}

/** `commands` includes the former names. */
export function dataModelOf(
  definition: Definition,
  collections: Collections,
  commands: readonly string[],
): DeclaredModel {
  const { version, migrations } = definition;
  const indexes = [...collections.values()].flatMap(({ indexes }) => indexes);
  const versions = Object.keys(migrations);
  const oldest = version - versions.length;
  const steps = versions.flatMap((_, count) => stepsOf(definition, oldest + 1 + count, collections, commands));
  return { version, oldest, steps, indexes: Object.fromEntries(indexes.map(({ fullName, hash }) => [fullName, hash])) };
}

function stepsOf(
  definition: Definition,
  version: number,
  collections: Collections,
  commands: readonly string[],
): DeclaredStep[] {
  const { name, migrations } = definition;
  const subject = `migration ${version} of ${name}`;
  return [migrations[version]!].flat().map((step, position, { length }) => {
    const named = typeof step === "function" ? { kind: "run", target: "", run: step } : Object(step);
    const { kind, run, drops } = named;
    checkDrops(drops, subject);
    // With stored names, a step keeps its ID when its collection is renamed.
    const target = kind === "eachTimer" ? named.target : storedNameOf(collections, named.target);
    const uses: string[] | undefined = named.uses?.map((used: string) => storedNameOf(collections, used));
    if (typeof run !== "function" || !["run", "each", "walk", "eachTimer"].includes(kind)) {
      throw new Error(`${subject} is invalid: use each, walk or eachTimer with a name and a function, or a function`);
    }
    // A misspelled name would convert nothing, and leave old data to new code.
    const [what, known] = kind === "eachTimer" ? ["command", commands] : ["collection", [...collections.keys()]];
    for (const needed of kind === "run" ? [] : [target, ...uses ?? []]) {
      if (known.includes(needed) || (needed === TIMERS && needed !== target)) continue;
      const name = JSON.stringify(needed);
      const renamed = kind === "eachTimer" ? "" : `; if you have renamed it, give it the option storedAs: ${name}`;
      throw new Error(`${subject} needs the ${what} ${name}: correct the name, or declare it again${renamed}`);
    }
    const changes = definition.calls[version]!;
    // With both names in use during the step, a timer could be converted twice or not at all.
    if (kind === "eachTimer" && (changeIn(changes, "commands", target)?.as || isNewName(changes, "commands", target))) {
      throw new Error(`${subject} has eachTimer for ${target}, which its calls rename: use "argument" there instead`);
    }
    return {
      id: `${version} ${position + 1}/${length} ${kind} ${target}`,
      version,
      kind,
      target,
      run,
      drops,
      ...(uses && { uses }),
    };
  });
}
