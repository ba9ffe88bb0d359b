/** Returns whether a JSON value is an object or an array. */
export function isContainer(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}

/**
 * Returns a deep copy of plain JSON, several times as fast as parsing it. It checks nothing, keeps `-0` and `Infinity`,
 * and overflows the stack on a value that is thousands of levels deep.
 */
export function copyJson<T>(value: T): T {
  if (!isContainer(value)) return value;
  if (Array.isArray(value)) return value.map(copyJson) as T;
  // The spread defines a field named `__proto__`, so assigning to that afterwards does not set the prototype.
  const result: Record<string, unknown> = { ...value };
  for (const name in value) {
    if (isContainer(value[name]) && Object.hasOwn(value, name)) result[name] = copyJson(value[name]);
  }
  return result as T;
}
