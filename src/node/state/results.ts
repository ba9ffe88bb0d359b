import { utf8Bytes } from "./limits.ts";
import type { Rules } from "../versions/rules.ts";
import type { Applied } from "./state_machine.ts";

/**
 * Returns what a state machine has answered, with the result as text. Returns `null` if it has answered nothing useful, such as a promise:
 * then nobody can tell what it did.
 */
export function checkedResult(outcome: Applied | null | undefined, { checksResults }: Rules): Applied | null {
  if (outcome === undefined || outcome === null) return null;
  if (!checksResults) return outcome;
  const { applied, result } = Object(outcome) as { readonly applied?: unknown; readonly result?: unknown };
  if (typeof applied !== "boolean" || typeof result === "object" && result !== null) return null;
  return { applied, ...(result !== undefined && result !== null && { result: String(result) }) };
}

/** Returns as much of the result as a session may remember. */
export function rememberedResult(result: string, { maxResultBytes }: Pick<Rules, "maxResultBytes">): string {
  if (maxResultBytes === Infinity || utf8Bytes(result) <= maxResultBytes) return result;
  const mark = "...";
  let text = result.slice(0, maxResultBytes - mark.length);
  // A unit has at most three bytes, so this never removes too much.
  for (let over = 1; over > 0; text = text.slice(0, text.length - Math.ceil(Math.max(over, 0) / 3))) {
    over = utf8Bytes(text) + mark.length - maxResultBytes;
  }
  return `${text.toWellFormed()}${mark}`;
}
