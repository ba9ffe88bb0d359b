// Checks the arguments of commands and queries.
import { RefusalError } from "../../store/refusals.ts";
import { copyOf, droppedFields } from "./dropped_fields.ts";
import { ECHOED, type EchoedFields } from "./echoed_fields.ts";
import { formatPath, isSchema, type Path, type StandardSchema, validate, type Validation } from "./schema.ts";

/** Each such field is looked for in all writes. */
const MAX_ECHOED = 100;

const PARAMETERS: unique symbol = Symbol.for("paxos.parameters") as never;
const SCHEMA: unique symbol = Symbol.for("paxos.schema") as never;

/**
 * Returns a command or query that refuses an argument unless it matches the schema, and has no field that the schema
 * ignores. Callers pass the schema's input, and `run` gets its output. The schema must be synchronous.
 */
export function withSchema<Input, Output, State, Rest extends unknown[], Result>(
  schema: StandardSchema<Input, Output>,
  run: (state: State, argument: Output, ...rest: Rest) => Result,
): (state: State, argument: Input, ...rest: Rest) => Result {
  if (!isSchema(schema) || typeof run !== "function") {
    throw new Error("withSchema needs a Standard Schema of version 1, such as one of Zod or Valibot, and a function");
  }
  function validated(this: unknown, state: State, argument: Input, ...rest: Rest): Result {
    return run.call(this, state, parse(schema, argument, Object(rest[0])[ECHOED]) as Output, ...rest);
  }
  // Nodes compare the source text of their commands.
  const toString = () => `withSchema(${run})`;
  return Object.assign(validated, { toString, [PARAMETERS]: parametersOf(run), [SCHEMA]: schema });
}

/** Returns the schema of a result of `withSchema`. */
export function schemaOf(run: unknown): StandardSchema | undefined {
  return Object(run)[SCHEMA];
}

/** Like a function's `length`, but for the result of `withSchema`, that of the function inside. */
export function parametersOf(run: { readonly length: number; readonly [PARAMETERS]?: number }): number {
  return run[PARAMETERS] ?? run.length;
}

/** Leaves the argument as it is, although some schemas change their input in place. */
export function validateArgument(schema: StandardSchema, argument: unknown): Validation & { unknownFields: Path[] } {
  const { value, issues } = validate(schema, copyOf(argument));
  if (!issues) return { value, unknownFields: droppedFields(schema, argument, value) };
  // A caller may have to send `null` for no argument.
  const omitted = argument === null ? validate(schema, undefined) : null;
  return omitted === null || omitted.issues ? { issues, unknownFields: [] } : { ...omitted, unknownFields: [] };
}

function parse(schema: StandardSchema, argument: unknown, echoed: EchoedFields | undefined): unknown {
  const { value, issues, unknownFields } = validateArgument(schema, argument);
  for (const path of unknownFields) {
    const text = `invalid argument at ${formatPath(path)}: the schema has no such field, and would drop it: ` +
      "correct its name, leave it out, or deploy a build whose schema has it";
    const refusal = new RefusalError({ code: "argument", text, isUnknownField: true });
    if (echoed === undefined || unknownFields.length > MAX_ECHOED) throw refusal;
    echoed.excuse(String(path.at(-1)), path.reduce((part, name) => Object(part)[name as string], argument), refusal);
  }
  if (!issues) return value;
  const { message = "the schema gave no reason", path = [] } = issues[0] ?? {};
  const text = `invalid argument${path.length === 0 ? "" : ` at ${formatPath(path)}`}: ${message}`;
  throw new RefusalError({ code: "argument", text });
}
