// Checks the values of users' code before they are encoded. A value that takes little memory can be huge as JSON,
// because it may hold the same part many times.

/** Recognizes the `Object.prototype` of any realm, because Jest runs a program in one of its own. */
export function isObjectPrototype(prototype: object | undefined): boolean {
  return prototype === Object.prototype ||
    (prototype?.constructor?.name === "Object" && Object.getPrototypeOf(prototype) === null);
}

/**
 * Maximum nesting of a value. It is twice that of an argument, so that a command can store any argument inside another
 * object. An answer may in turn enclose any item.
 */
const MAX_DEPTH = { value: 128, answer: 512 };

export type JsonKind = keyof typeof MAX_DEPTH;

export const TOO_LARGE: unique symbol = Symbol("too large");

type Problem = string | typeof TOO_LARGE | null;

/**
 * Names the first part that JSON would silently alter, such as "NaN" or "a Map"; `null` if there is none. The value
 * itself and its properties count as absent if they are `undefined`.
 *
 * An answer may also have the two parts that its type `Answer` shows as they arrive: `undefined` in a list, which
 * becomes `null`, and an object with `toJSON`, such as a `Date`.
 *
 * Stops with `TOO_LARGE` once the JSON is certain to exceed `maxBytes`. It counts a number as one digit and ignores
 * escapes, so the text of a value that passes must still be measured.
 */
export function findNonJson(value: unknown, maxBytes: number, kind: JsonKind = "value"): Problem {
  // The last part has no comma.
  return check(value, kind, 0, { bytes: maxBytes + 1 });
}

/** Each part is charged with the comma or bracket that follows it. */
function check(value: unknown, kind: JsonKind, depth: number, left: { bytes: number }): Problem {
  left.bytes -= typeof value === "string" ? value.length + '"",'.length : "0,".length;
  if (left.bytes < 0) return TOO_LARGE;
  if (typeof value === "string" || typeof value === "boolean" || value === null || value === undefined) return null;
  if (typeof value === "number") return Number.isFinite(value) ? null : String(value);
  if (typeof value !== "object") return `a ${typeof value}`;
  if (depth >= MAX_DEPTH[kind]) return `a cycle, or a part that is nested more than ${MAX_DEPTH[kind]} levels deep`;
  const object = value as Readonly<Record<string, unknown>>;
  if (kind === "answer" && typeof object.toJSON === "function") {
    const json: unknown = object.toJSON();
    // The result takes the object's place.
    left.bytes += "0,".length;
    return json === null && Number.isNaN(value.valueOf?.()) ? "an invalid Date" : check(json, kind, depth + 1, left);
  }
  if (Array.isArray(value)) {
    for (const part of value) {
      const found = part === undefined && kind === "value" ? "undefined" : check(part, kind, depth + 1, left);
      if (found !== null) return found;
    }
    return null;
  }
  const prototype = Object.getPrototypeOf(value);
  if (prototype !== null && !isObjectPrototype(prototype)) return `a ${prototype.constructor?.name}`;
  // Every answer passes through here, and `Object.values` would allocate a list for each of its objects.
  for (const name in object) {
    const part = object[name];
    if (part === undefined || !Object.prototype.hasOwnProperty.call(object, name)) continue;
    left.bytes -= name.length + '"":'.length;
    const found = check(part, kind, depth + 1, left);
    if (found !== null) return found;
  }
  return null;
}

/** No error quotes more than this many characters. */
const MAX_QUOTED = 2000;

/** Like `JSON.stringify` for an error's text, but leaves out what follows the start of a large value. */
export function quoteJson(value: unknown): string {
  let left = MAX_QUOTED;
  return String(JSON.stringify(value, (name, part: unknown) => {
    if (left <= 0) return undefined;
    const shown = typeof part === "string" ? part.slice(0, left) : Array.isArray(part) ? part.slice(0, left) : part;
    left -= name.length + (typeof shown === "string" ? shown.length : 1);
    return shown;
  }));
}
