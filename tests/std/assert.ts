import * as std from "@std/assert";

type Comparison = <T>(actual: T, expected: T, message?: string) => void;
// deno-lint-ignore no-explicit-any
type Class<T> = abstract new (...args: any[]) => T;

export const assert: (condition: unknown, message?: string) => asserts condition = std.assert;
export const assertEquals: Comparison = std.assertEquals;
export const assertNotEquals: Comparison = std.assertNotEquals;
export const assertMatch: (text: string, pattern: RegExp, message?: string) => void = std.assertMatch;
export const assertStringIncludes: (text: string, part: string, message?: string) => void = std.assertStringIncludes;
export const assertThrows: <E extends Error>(run: () => unknown, type: Class<E>, part?: string) => E = std.assertThrows;
export const assertRejects: <E extends Error>(
  run: () => PromiseLike<unknown>,
  type: Class<E>,
  part?: string,
) => Promise<E> = std.assertRejects;
