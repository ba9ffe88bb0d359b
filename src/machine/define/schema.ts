// Validates arguments and items with any library that implements Standard Schema v1 (https://standardschema.dev).
import { invalidArgument, machineFailure } from "../../store/refusals.ts";
import { isPromise } from "../../common/realm.ts";

/** The part of a Standard Schema that `withSchema` and `collection` use. Zod, Valibot and ArkType implement it. */
export interface StandardSchema<Input = unknown, Output = Input> {
  /** The properties that the standard defines. */
  readonly "~standard": {
    readonly version: 1;
    readonly validate: (value: unknown) => unknown;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

export type Path = readonly (PropertyKey | { readonly key: PropertyKey })[];

interface Issue {
  readonly message: string;
  readonly path?: Path;
}

export type Validation = { readonly value?: unknown; readonly issues?: readonly Issue[] };

/**
 * Maximum length of the path in a refusal. Refusals are truncated, so long keys would otherwise push out the message.
 */
const MAX_PATH = 150;

const PARAMETERS: unique symbol = Symbol.for("paxos.parameters") as never;
const SCHEMA: unique symbol = Symbol.for("paxos.schema") as never;

/**
 * Returns a command or query that refuses an argument unless it matches the schema. Callers pass the schema's input,
 * and `run` gets its output. The schema must be synchronous.
 */
export function withSchema<Input, Output, State, Rest extends unknown[], Result>(
  schema: StandardSchema<Input, Output>,
  run: (state: State, argument: Output, ...rest: Rest) => Result,
): (state: State, argument: Input, ...rest: Rest) => Result {
  if (!isSchema(schema) || typeof run !== "function") {
    throw new Error("withSchema needs a Standard Schema of version 1, such as one of Zod or Valibot, and a function");
  }
  function validated(this: unknown, state: State, argument: Input, ...rest: Rest): Result {
    return run.call(this, state, parse(schema, argument) as Output, ...rest);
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

export function isSchema(schema: unknown): boolean {
  const standard = (schema as Partial<StandardSchema> | null | undefined)?.["~standard"];
  return standard?.version === 1 && typeof standard.validate === "function";
}

function parse(schema: StandardSchema, argument: unknown): unknown {
  const { value, issues } = validate(schema, argument);
  if (!issues) return value;
  // An argument of `undefined` arrives as `null`.
  const omitted = argument === null ? validate(schema, undefined) : null;
  if (omitted !== null && !omitted.issues) return omitted.value;
  const { message = "the schema gave no reason", path = [] } = issues[0] ?? {};
  throw invalidArgument(`invalid argument${path.length === 0 ? "" : ` at ${formatPath(path)}`}: ${message}`);
}

export function validate(schema: StandardSchema, input: unknown, subject = "the argument's schema"): Validation {
  const result = schema["~standard"].validate(input);
  if (!isPromise(result)) return result as Validation;
  result.catch(() => {});
  // Zod also returns a promise if a refinement throws.
  throw machineFailure(`${subject} returned a promise: its checks must neither be async nor throw`);
}

/** Formats a path as in `guests[1].name`. */
export function formatPath(path: Path): string {
  const text = Array.from(path, (segment) => {
    const key = typeof segment === "object" ? segment.key : segment;
    if (typeof key !== "string") return `[${String(key)}]`;
    return /^[a-z_$][\w$]*$/i.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
  }).join("").replace(/^\./, "");
  return text.length <= MAX_PATH ? text : `${text.slice(0, MAX_PATH / 2)}...${text.slice(-MAX_PATH / 2)}`;
}
