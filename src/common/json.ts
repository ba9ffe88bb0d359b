/**
 * Matches a name with an escape, but none within a string that holds JSON. It looks back from the colon, because colons
 * are much rarer than escapes.
 */
const ESCAPED_NAME = /:(?<=(?<!\\)(?:\\\\)*\\.[^"\\]*"\s*:)/;

/**
 * Replaces `JSON.parse` wherever users choose the names of properties. V8 can take a name with an escape for another
 * one that it has seen, such as `a"` for `a\` (V8 issue 521080746). So such a text is parsed with plain names, and gets
 * its own back afterwards.
 */
export function fromJson<T = unknown>(text: string): T {
  const value = JSON.parse(text);
  if (!text.includes("\\") || !ESCAPED_NAME.test(text)) return value;
  const names: string[] = [];
  // With the escapes masked, every quote begins or ends a string.
  const plain = text.replace(/\\./g, "__").replace(/("[^"]*")(\s*:)?/g, (_, masked: string, colon, at: number) => {
    const string = text.slice(at, at + masked.length);
    return colon ? `"_${names.push(JSON.parse(string)) - 1}":` : string;
  });
  const root = { value: JSON.parse(plain) };
  // A reviver would overflow the stack on a deep value.
  const parents: Record<string, unknown>[] = [root];
  const renamed = (item: object) => Object.entries(item).map(([name, field]) => [names[Number(name.slice(1))], field]);
  for (const parent of parents) {
    for (const [name, item] of Object.entries(parent)) {
      if (item instanceof Object) {
        parents.push(parent[name] = Array.isArray(item) ? item : Object.fromEntries(renamed(item)));
      }
    }
  }
  return root.value;
}

/** Returns `null` if the text is not JSON. */
export function tryParse(text: string): unknown {
  try {
    return fromJson(text);
  } catch {
    return null;
  }
}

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

/**
 * Names the first part that JSON would silently alter, such as "NaN" or "a Map"; `null` if there is none. The value
 * itself and its properties count as absent if they are `undefined`.
 *
 * An answer may also have the two parts that its type `Answer` shows as they arrive: `undefined` in a list, which
 * becomes `null`, and an object with `toJSON`, such as a `Date`.
 */
export function findNonJson(value: unknown, kind: keyof typeof MAX_DEPTH = "value", depth = 0): string | null {
  if (typeof value === "string" || typeof value === "boolean" || value === null || value === undefined) return null;
  if (typeof value === "number") return Number.isFinite(value) ? null : String(value);
  if (typeof value !== "object") return `a ${typeof value}`;
  if (depth >= MAX_DEPTH[kind]) return `a cycle, or a part that is nested more than ${MAX_DEPTH[kind]} levels deep`;
  const object = value as Readonly<Record<string, unknown>>;
  if (kind === "answer" && typeof object.toJSON === "function") {
    const json: unknown = object.toJSON();
    return json === null && Number.isNaN(value.valueOf?.()) ? "an invalid Date" : findNonJson(json, kind, depth + 1);
  }
  if (Array.isArray(value)) {
    for (const part of value) {
      const found = part === undefined && kind === "value" ? "undefined" : findNonJson(part, kind, depth + 1);
      if (found !== null) return found;
    }
    return null;
  }
  const prototype = Object.getPrototypeOf(value);
  if (prototype !== null && !isObjectPrototype(prototype)) return `a ${prototype.constructor?.name}`;
  // Every answer passes through here, and `Object.values` would allocate a list for each of its objects.
  for (const name in object) {
    const found = findNonJson(object[name], kind, depth + 1);
    if (found !== null && Object.hasOwn(object, name)) return found;
  }
  return null;
}

/** Few texts have a number with 16 digits or an exponent, and only those need a closer look. */
const LARGE_NUMBER = /(?:^|[\s[:,])-?\d(?:\d{15}|[\d.]*[eE])/;

/**
 * Returns whether parsing valid JSON would round a whole number, or turn a number into `Infinity`. A number passes if
 * it would be written with the same digits again, as any from `JSON.stringify` is.
 */
export function roundsNumber(text: string): boolean {
  if (!LARGE_NUMBER.test(text)) return false;
  const withoutStrings = text.replace(/\\./g, "").replace(/"[^"]*"/g, "");
  for (const [written] of withoutStrings.matchAll(/\d[\d.eE+-]*/g)) {
    const number = Number(written);
    if (number <= Number.MAX_SAFE_INTEGER) continue;
    if (number === Infinity) return true;
    const digits = number.toExponential().replace(/\.|e.*/g, "");
    if (/^\d+$/.test(written) && written !== digits.padEnd(written.length, "0")) return true;
  }
  return false;
}
