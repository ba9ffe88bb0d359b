// Hand-written Standard Schemas, which behave like those of Zod and Valibot.
import type { StandardSchema } from "../../src/machine/machine.ts";

type Issue = { message: string; path?: PropertyKey[] };
type Result = { value?: unknown; issues?: Issue[] };

export function schema<Value>(validate: (value: unknown) => Result | Promise<Result>): StandardSchema<Value> {
  return { "~standard": { version: 1, validate } };
}

function run(part: StandardSchema, value: unknown): Result {
  return part["~standard"].validate(value) as Result;
}

function ofType<Value>(type: string, matches: (value: unknown) => boolean): StandardSchema<Value> {
  return schema((value) => matches(value) ? { value } : { issues: [{ message: `expected a ${type}` }] });
}

export const text = ofType<string>("string", (value) => typeof value === "string");
export const number = ofType<number>("number", Number.isFinite);

export function withDefault<Value>(part: StandardSchema<Value>, fallback: Value): StandardSchema<Value> {
  return schema((value = fallback) => run(part, value));
}

export function optional<Value>(part: StandardSchema<Value>): StandardSchema<Value | undefined> {
  return schema((value) => value === undefined ? { value } : run(part, value));
}

/** Its output lacks the fields that it does not know. */
export function object<Value>(fields: { [Name in keyof Value]: StandardSchema<Value[Name]> }): StandardSchema<Value> {
  return schema((given) => {
    if (typeof given !== "object" || given === null) return { issues: [{ message: "expected an object" }] };
    const value: Record<string, unknown> = {};
    for (const [name, field] of Object.entries<StandardSchema>(fields)) {
      const { value: output, issues } = run(field, Reflect.get(given, name));
      if (issues) return { issues: issues.map(({ message, path = [] }) => ({ message, path: [name, ...path] })) };
      value[name] = output;
    }
    return { value };
  });
}
