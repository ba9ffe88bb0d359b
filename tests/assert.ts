// Typed wrappers for @std/assert. The npm copy of the standard library, which the tasks use, has no types.
import * as std from "@std/assert";

export const assertEquals: <T>(actual: T, expected: T, message?: string) => void = std.assertEquals;
export const assertNotEquals: <T>(actual: T, expected: T, message?: string) => void = std.assertNotEquals;
export const assertStringIncludes: (actual: string, expected: string, message?: string) => void =
  std.assertStringIncludes;
export const assertMatch: (actual: string, expected: RegExp, message?: string) => void = std.assertMatch;
export function assert(condition: unknown, message?: string): asserts condition {
  std.assert(condition, message);
}
export const assertThrows: <E extends Error>(
  run: () => unknown,
  errorClass: new (...args: never[]) => E,
  messageIncludes?: string,
) => E = std.assertThrows as never;
export const assertRejects: <E extends Error>(
  run: () => Promise<unknown>,
  errorClass: new (...args: never[]) => E,
  messageIncludes?: string,
) => Promise<E> = std.assertRejects as never;
