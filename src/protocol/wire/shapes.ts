// Validators for untrusted JSON. A shape carries the type that it accepts, and the compiler checks it against the type
// that is expected: the names of the fields, which of them are optional, and their types, at every depth.

declare const TYPE: unique symbol;

/** Returns the path and description of the first error in a value; `null` if it is valid. */
export type Validator = (json: unknown) => string | null;

/** Accepts exactly the values of `T`. A plain `Validator` can stand for any shape, so the compiler trusts it. */
export interface Shape<T> extends Validator {
  /** It exists only for the compiler. As both parameter and result, `T` can be neither wider nor narrower. */
  readonly [TYPE]?: (value: T) => T;
}

export type Keys = Readonly<Record<string, Validator>>;

/** The highest allowed number. All integers up to it are exact. */
const MAX_NUMBER = 2 ** 52;

/** A string with a length in this range. */
export function text(maxLength = Infinity, minLength = 0): Shape<string> {
  const range = maxLength < Infinity ? ` of ${minLength} to ${maxLength} characters` : "";
  return (json) => {
    const isValid = typeof json === "string" && json.length <= maxLength && json.length >= minLength;
    return isValid ? null : ` must be a text${range}`;
  };
}

/** An integer in this range. */
export function whole(min = 0, max: number = MAX_NUMBER): Shape<number> {
  return (json) =>
    Number.isInteger(json) && (json as number) >= min && (json as number) <= max
      ? null
      : ` must be a whole number from ${min} to ${max}`;
}

export const finite: Shape<number> = (json) => Number.isFinite(json) ? null : " must be a number";

export const flag: Shape<boolean> = (json) => typeof json === "boolean" ? null : " must be a boolean";

export function oneOf<T extends string>(...texts: readonly T[]): Shape<NoInfer<T>> {
  return (json) => texts.includes(json as T) ? null : ` must be ${texts.map((text) => `"${text}"`).join(" or ")}`;
}

export const anything: Validator = (): null => null;

export function orNull<T>(shape: Shape<T>): Shape<T | null> {
  return (json) => json === null ? null : shape(json);
}

export function listOf<T>(shape: Shape<T>, maxLength = Infinity): Shape<readonly T[]> {
  return (json) => {
    if (!Array.isArray(json) || json.length > maxLength) return " must be a list";
    for (let index = 0; index < json.length; index++) {
      const problem = shape(json[index]);
      if (problem !== null) return `[${index}]${problem}`;
    }
    return null;
  };
}

/** A tuple whose elements after `minLength` are optional. */
export function tuple<T extends readonly unknown[]>(
  shapes:
    & NoInfer<unknown[] extends T ? readonly Validator[] : { readonly [K in keyof T]-?: FieldShape<T, K> }>
    & readonly Validator[],
  minLength: number = shapes.length,
): Shape<T> {
  return (json) => {
    const isValid = Array.isArray(json) && json.length >= minLength && json.length <= shapes.length;
    if (!isValid) return ` must be a list of ${shapes.length}`;
    for (let index = 0; index < json.length; index++) {
      const problem = shapes[index]!(json[index]);
      if (problem !== null) return `[${index}]${problem}`;
    }
    return null;
  };
}

/**
 * How a record treats unlisted keys, which a newer version may have added. `remove` deletes them in place, so they
 * cannot be mistaken for validated data.
 */
export type UnknownKeys = "refuse" | "remove" | "keep";

/** An object without a type. Use `recordOf` if there is one. */
export function record(
  required: Keys,
  optional: Keys = {},
  unknownKeys: UnknownKeys = "refuse",
): Validator {
  const shapes = new Map(Object.entries({ ...required, ...optional }));
  const names = Object.keys(required);
  // Fast path: senders repeat the same key order, so cache the layout of the last valid object.
  let lastNames: readonly string[] = names;
  let lastShapes: readonly Validator[] = names.map((name) => shapes.get(name)!);
  const matchesLastLayout = (json: Record<string, unknown>): boolean => {
    let index = 0;
    for (const name in json) if (name !== lastNames[index] || lastShapes[index++]!(json[name]) !== null) return false;
    return index === lastNames.length;
  };
  return (json) => {
    if (typeof json !== "object" || json === null || Array.isArray(json)) return " must be an object";
    if (matchesLastLayout(json as Record<string, unknown>)) return null;
    for (const name of names) if (!Object.hasOwn(json, name)) return `.${name} is missing`;
    for (const name of Object.keys(json)) {
      const shape = shapes.get(name);
      if (shape === undefined) {
        if (unknownKeys === "refuse") return `.${name} is unknown`;
        if (unknownKeys === "remove") delete (json as Record<string, unknown>)[name];
        continue;
      }
      const problem = shape((json as Record<string, unknown>)[name]);
      if (problem !== null) return `.${name}${problem}`;
    }
    lastNames = Object.keys(json).filter((name) => shapes.has(name));
    lastShapes = lastNames.map((name) => shapes.get(name)!);
    return null;
  };
}

/** A union discriminated by `key`. Each factory receives the discriminator's shape to include in its record. */
export function variant(
  key: string,
  shapes: Readonly<Record<string, (discriminator: Record<string, Validator>) => Validator>>,
): Validator {
  const byName = new Map(Object.entries(shapes).map(([name, make]) => [name, make({ [key]: anything })]));
  const names = [...byName.keys()].map((name) => `"${name}"`).join(", ");
  return (json) => {
    const name = typeof json === "object" && json !== null ? (json as Record<string, unknown>)[key] : undefined;
    const shape = typeof name === "string" ? byName.get(name) : undefined;
    return shape === undefined ? `.${key} must be one of ${names}` : shape(json);
  };
}

type IsOptional<T, K extends keyof T> = Partial<Pick<T, K>> extends Pick<T, K> ? true : false;
type FieldShape<T, K extends keyof T> = Shape<Exclude<T[K], undefined>>;
type Shapes<T, Optional> = {
  readonly [K in keyof T as IsOptional<T, K> extends Optional ? K : never]-?: FieldShape<T, K>;
};

/** A shape for each required field of `T`, and for each optional one. The compiler asks for any that is missing. */
export type Fields<T> = unknown extends T ? [required: Keys, optional?: Keys]
  : keyof Shapes<T, true> extends never ? [required: Shapes<T, false>]
  : [required: Shapes<T, false>, optional: Shapes<T, true>];

/** The object `T`. Inside another shape, the compiler infers `T` from there. */
export function recordOf<T>(unknownKeys: UnknownKeys, ...fields: Fields<NoInfer<T>>): Shape<T> {
  const [required, optional] = fields as Keys[];
  return record(required!, optional, unknownKeys);
}

/** The object `T`, whose unknown keys are stripped. */
export function openRecord<T>(...fields: Fields<NoInfer<T>>): Shape<T> {
  return recordOf<T>("remove", ...fields);
}

/** The union `T`, discriminated by `key`. `build` adds the `Common` fields to each case. */
export function unionOf<T, Key extends keyof T & string, Common extends string>(
  key: Key,
  build: (required: Keys, optional?: Keys) => Validator,
  cases: { readonly [Case in T as Case[Key] & string]: Fields<Omit<Case, Key | Common>> },
): Shape<T> {
  const entries = Object.entries(cases as Record<string, Keys[]>).map(([name, [required, optional]]) =>
    [name, (tag: Keys) => build({ ...tag, ...required }, optional)] as const
  );
  return variant(key, Object.fromEntries(entries));
}
