import { machineFailure } from "../../store/refusals.ts";
import { isObjectPrototype } from "../../common/realm.ts";

/**
 * Maximum nesting of a value. It is twice that of an argument, so that a command can store any argument inside another
 * object.
 */
const MAX_DEPTH = 128;

/**
 * Names the first part that JSON would silently alter, such as "NaN" or "a Map"; `null` if there is none. A property
 * that is `undefined` counts as absent.
 */
export function findNonJson(value: unknown, depth = 0): string | null {
  if (value === null || typeof value === "string" || typeof value === "boolean" || Number.isFinite(value)) return null;
  if (depth >= MAX_DEPTH) throw machineFailure(`the value is nested more than ${MAX_DEPTH} levels deep: flatten it`);
  const prototype = typeof value === "object" ? Object.getPrototypeOf(value) : undefined;
  const isList = Array.isArray(value);
  if (!isList && prototype !== null && !isObjectPrototype(prototype)) {
    return value === undefined || typeof value === "number" ? String(value) : `a ${value.constructor.name}`;
  }
  for (const part of isList ? value : Object.values(value!)) {
    const found = isList || part !== undefined ? findNonJson(part, depth + 1) : null;
    if (found !== null) return found;
  }
  return null;
}

export function toJson(value: unknown): string {
  const part = findNonJson(value);
  if (part !== null) throw machineFailure(`a collection cannot store ${part}: use only plain JSON`);
  return JSON.stringify(value);
}
