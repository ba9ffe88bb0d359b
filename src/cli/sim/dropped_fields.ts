// Finds the fields that the deployed file's schemas keep and the new file's drop. That is the only trace of a renamed
// field that is optional or has a default: old values still fit, and seem to lack it.
import { parseCommands } from "../../machine/define/calls.ts";
import { standaloneOf } from "../../machine/define/standalone.ts";
import { callAfter, CallConversions } from "../../machine/migrations/call_conversions.ts";
import { schemaOf, type StandardSchema, validate } from "../../machine/define/schema.ts";
import { fromJson } from "../../common/json.ts";
import type { Replicable } from "../../machine/program.ts";
import { itemsByCollection } from "./old_data.ts";

/** The stored name of a collection or the old name of a command, and a path in its values such as `lines[].price`. */
export type DroppedField = readonly [name: string, path: string];

/** Takes the saved state before and after the migrations, as JSON. */
export function droppedFromItems(old: Replicable, next: Replicable, before: string, after: string): DroppedField[] {
  const oldItems = itemsByCollection(before);
  const schemaIn = (machine: Replicable, name: string) =>
    standaloneOf(machine).catalog.collections.get(name)?.schemas?.value;
  return [...itemsByCollection(after)].flatMap(([name, items]) => {
    const kept = fieldsOf(schemaIn(old, name), oldItems.get(name) ?? []).kept;
    return [...fieldsOf(schemaIn(next, name), items).dropped.intersection(kept)].map((path) => [name, path] as const);
  });
}

/** Takes an unbound command, or list of commands, that the new file has run. */
export function droppedFromCall(old: Replicable, next: Replicable, value: string): DroppedField[] {
  const { commands, version } = Object(old).definition;
  const newest = Object(next).definition;
  return attempt(() =>
    parseCommands({ value }, Object.keys(commands)).calls.flatMap(([name, argument]) => {
      const [newName, converted] = callAfter(new CallConversions(newest).pathOf("commands", name, version), argument);
      const { kept } = fieldsOf(schemaOf(commands[name]), [argument]);
      const { dropped } = fieldsOf(schemaOf(newest.commands[newName]), [converted]);
      return [...dropped.intersection(kept)].map((path) => [name, path] as const);
    })
  ) ?? [];
}

/** Sorts the fields of the values that pass the schema by whether its output has them. */
function fieldsOf(schema: StandardSchema | undefined, values: readonly unknown[]) {
  const fields = { kept: new Set<string>(), dropped: new Set<string>() };
  if (schema === undefined) return fields;
  for (const value of values) {
    const outputWithout = (holder?: object, field?: string) =>
      attempt(() => {
        const text = JSON.stringify(value, function (name, part) {
          return this === holder && name === field ? undefined : part;
        });
        const result = validate(schema, fromJson(text));
        return result.issues ? undefined : JSON.stringify(result.value);
      });
    const whole = outputWithout();
    const visit = (input: unknown, output: unknown, parent: string): void => {
      if (typeof input !== "object" || input === null || typeof output !== "object" || output === null) return;
      for (const [name, part] of Object.entries(input)) {
        const path = Array.isArray(input) ? `${parent}[]` : parent === "" ? name : `${parent}.${name}`;
        if (Object.hasOwn(output, name)) fields.kept.add(path);
        // A transform may have moved the field.
        else if (!fields.dropped.has(path) && outputWithout(input, name) === whole) fields.dropped.add(path);
        visit(part, Object(output)[name], path);
      }
    };
    if (whole !== undefined) visit(value, fromJson(whole), "");
  }
  return fields;
}

/** Other checks report a schema or conversion that throws. */
function attempt<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch {
    return undefined;
  }
}
