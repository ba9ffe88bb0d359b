/**
 * A class that a strategy can extend. A strategy is a mixin: a function that takes a chain class and returns a subclass
 * of it.
 *
 * TypeScript requires `any` here (TS2545), because a mixin accepts the arguments of its base.
 */
// deno-lint-ignore no-explicit-any
export type Constructor<T> = new (...args: any[]) => T;
