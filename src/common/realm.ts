// Jest runs a program in a `node:vm` context, which has its own `Object` and `Promise`. What the runtime's functions
// return is no instance of those.

/** Recognizes a promise of any realm. */
export function isPromise(value: unknown): value is Promise<unknown> {
  if (value instanceof Object) return value instanceof Promise;
  return typeof value === "object" && Object.prototype.toString.call(value) === "[object Promise]";
}
