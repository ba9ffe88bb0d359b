// Validates arguments and items with any library that implements Standard Schema v1 (https://standardschema.dev).
import { machineFailure } from "../../store/refusals.ts";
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

export function isSchema(schema: unknown): boolean {
  const standard = (schema as Partial<StandardSchema> | null | undefined)?.["~standard"];
  return standard?.version === 1 && typeof standard.validate === "function";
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

/** Returns `undefined` if the value has no such part. */
export function valueAt(root: unknown, path: Path): unknown {
  let value = root;
  for (const segment of path) {
    const key = typeof segment === "object" ? segment.key : segment;
    value = typeof value === "object" && value !== null && Object.hasOwn(value, key) ? Object(value)[key] : undefined;
  }
  return value;
}
