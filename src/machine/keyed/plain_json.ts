/**
 * Maximum nesting of a value. It is twice that of an argument, so that a command can store any argument inside another
 * object.
 */
const MAX_DEPTH = 128;

/**
 * Refuses what JSON would silently alter, such as `NaN` or a `Map`. A property that is `undefined` counts as absent.
 */
function checkJson(value: unknown, depth: number): void {
  if (value === null || typeof value === "string" || typeof value === "boolean" || Number.isFinite(value)) return;
  if (depth >= MAX_DEPTH) throw new Error(`the value is nested more than ${MAX_DEPTH} levels deep: flatten it`);
  const prototype = typeof value === "object" ? Object.getPrototypeOf(value) : undefined;
  if (Array.isArray(value)) {
    for (const part of value) checkJson(part, depth + 1);
  } else if (prototype === Object.prototype || prototype === null) {
    for (const part of Object.values(value!)) if (part !== undefined) checkJson(part, depth + 1);
  } else {
    const kind = value === undefined || typeof value === "number" ? value : `a ${value.constructor.name}`;
    throw new Error(`a collection cannot store ${kind}: use only plain JSON`);
  }
}

export function toJson(value: unknown): string {
  checkJson(value, 0);
  return JSON.stringify(value);
}
