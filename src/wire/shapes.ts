// Checks of JSON from an unknown sender. A check returns the path and the problem, or `null`.

/** Returns what is wrong with a value; `null` if it is valid. */
export type Shape = (json: unknown) => string | null;

/** The highest allowed number. All integers up to it are exact. */
const MAX_NUMBER = 2 ** 52;

/** A text with a length in this range. */
export function text(maxLength = Infinity, minLength = 0): Shape {
  const range = maxLength < Infinity ? ` of ${minLength} to ${maxLength} characters` : "";
  return (json) => {
    const isOne = typeof json === "string" && json.length <= maxLength && json.length >= minLength;
    return isOne ? null : ` must be a text${range}`;
  };
}

/** An integer in this range. */
export function whole(least = 0, most: number = MAX_NUMBER): Shape {
  return (json) =>
    Number.isInteger(json) && (json as number) >= least && (json as number) <= most
      ? null
      : ` must be a whole number from ${least} to ${most}`;
}

/** A finite number, or a boolean. */
export function typed(type: "number" | "boolean"): Shape {
  return (json) => {
    const isOne = type === "number" ? Number.isFinite(json) : typeof json === "boolean";
    return isOne ? null : ` must be a ${type}`;
  };
}

export function oneOf(...texts: readonly string[]): Shape {
  return (json) => texts.includes(json as string) ? null : ` must be ${texts.map((text) => `"${text}"`).join(" or ")}`;
}

/** Any value. */
export const anything: Shape = (): null => null;

/** A value of this shape, or `null`. */
export function orNull(shape: Shape): Shape {
  return (json) => json === null ? null : shape(json);
}

/** A list of values of this shape. */
export function listOf(shape: Shape, maxLength = Infinity): Shape {
  return (json) => {
    if (!Array.isArray(json) || json.length > maxLength) return " must be a list";
    for (let index = 0; index < json.length; index++) {
      const trouble = shape(json[index]);
      if (trouble !== null) return `[${index}]${trouble}`;
    }
    return null;
  };
}

/** A list with these elements in this order. The last ones may be missing. */
export function tuple(shapes: readonly Shape[], minLength: number = shapes.length): Shape {
  return (json) => {
    const isOne = Array.isArray(json) && json.length >= minLength && json.length <= shapes.length;
    return isOne ? firstTrouble(json, shapes) : ` must be a list of ${shapes.length}`;
  };
}

function firstTrouble(json: readonly unknown[], shapes: readonly Shape[]): string | null {
  for (let index = 0; index < json.length; index++) {
    const trouble = shapes[index]!(json[index]);
    if (trouble !== null) return `[${index}]${trouble}`;
  }
  return null;
}

/**
 * What happens to the keys that a record does not list. A later version may have added them. `remove` deletes them from the object, so that
 * nobody takes them for checked ones.
 */
export type Others = "refuse" | "remove" | "keep";

/** An object with the required keys and any of the optional ones. */
export function record(
  required: Readonly<Record<string, Shape>>,
  optional: Readonly<Record<string, Shape>> = {},
  others: Others = "refuse",
): Shape {
  const shapes = new Map(Object.entries({ ...required, ...optional }));
  const names = Object.keys(required);
  // A sender repeats its keys in the same order, so those of the last valid object need not be looked up.
  let lastNames: readonly string[] = names;
  let lastShapes: readonly Shape[] = names.map((name) => shapes.get(name)!);
  const isLikeLast = (json: Record<string, unknown>): boolean => {
    let index = 0;
    for (const name in json) if (name !== lastNames[index] || lastShapes[index++]!(json[name]) !== null) return false;
    return index === lastNames.length;
  };
  return (json) => {
    if (typeof json !== "object" || json === null || Array.isArray(json)) return " must be an object";
    if (isLikeLast(json as Record<string, unknown>)) return null;
    for (const name of names) if (!Object.hasOwn(json, name)) return `.${name} is missing`;
    for (const name of Object.keys(json)) {
      const shape = shapes.get(name);
      if (shape === undefined) {
        if (others === "refuse") return `.${name} is unknown`;
        if (others === "remove") delete (json as Record<string, unknown>)[name];
        continue;
      }
      const trouble = shape((json as Record<string, unknown>)[name]);
      if (trouble !== null) return `.${name}${trouble}`;
    }
    lastNames = Object.keys(json).filter((name) => shapes.has(name));
    lastShapes = lastNames.map((name) => shapes.get(name)!);
    return null;
  };
}

/** An object whose shape depends on the value of this key. The shapes need not list the key itself. */
export function variant(
  key: string,
  shapes: Readonly<Record<string, (others: Record<string, Shape>) => Shape>>,
): Shape {
  const byName = new Map(Object.entries(shapes).map(([name, make]) => [name, make({ [key]: anything })]));
  const names = [...byName.keys()].map((name) => `"${name}"`).join(", ");
  return (json) => {
    const name = typeof json === "object" && json !== null ? (json as Record<string, unknown>)[key] : undefined;
    const shape = typeof name === "string" ? byName.get(name) : undefined;
    return shape === undefined ? `.${key} must be one of ${names}` : shape(json);
  };
}
