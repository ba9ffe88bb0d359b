import { utf8Bytes } from "./limits.ts";
import type { Rules } from "./rules.ts";
import type { Applied } from "./state_machine.ts";

/**
 * Validates the return value of `apply` and converts its result to a string. Returns `null` if it is invalid, for
 * example a promise.
 */
export function checkedResult(outcome: Applied | null | undefined, { checksResults }: Rules): Applied | null {
  if (outcome === undefined || outcome === null) return null;
  if (!checksResults) return outcome;
  const { applied, result } = Object(outcome) as { readonly applied?: unknown; readonly result?: unknown };
  if (typeof applied !== "boolean" || typeof result === "object" && result !== null) return null;
  return { applied, ...(result !== undefined && result !== null && { result: String(result) }) };
}

/** Truncates a result to the size that a session may cache. */
export function truncatedResult(result: string, { maxResultBytes }: Pick<Rules, "maxResultBytes">): string {
  if (maxResultBytes === Infinity || utf8Bytes(result) <= maxResultBytes) return result;
  const mark = "...";
  let text = result.slice(0, maxResultBytes - mark.length);
  // A UTF-16 unit takes at most three bytes, so this never removes too much.
  for (let over = 1; over > 0; text = text.slice(0, text.length - Math.ceil(Math.max(over, 0) / 3))) {
    over = utf8Bytes(text) + mark.length - maxResultBytes;
  }
  return `${text.toWellFormed()}${mark}`;
}
