import type { Update } from "../../state/entry.ts";
import { fnv1a } from "../../state/hash.ts";
import { unbind } from "../../state/calls.ts";

export interface Call {
  readonly kind: "command" | "timer" | "upkeep" | "query" | "migration" | "index";
  /** Its name and argument. */
  readonly text: string;
  /** The name of the HTTP token that has sent it. */
  readonly token?: string | undefined;
}

/**
 * Hashes the first name in a call without parsing it, which would be slow. Names may collide, so use the result only to
 * group calls.
 */
export function nameHashOf({ value }: Pick<Update, "value">): number {
  return fnv1a(/^[\s["]{0,9}([^",]{0,100})/.exec(value ?? "")![1]!);
}

/** Returns the name in a call, or the names in a list of them. */
export function namesIn(call: string): readonly string[] {
  try {
    const json: unknown = JSON.parse(unbind(call)[0]);
    if (Array.isArray(json)) return (json.every(Array.isArray) ? json : [json]).map(([name]) => String(name));
  } catch {
    // A call without an argument may be a bare name.
  }
  return [call];
}

/** Returns those names as a short text. */
export function nameOf(call: string): string {
  return [...new Set(namesIn(call))].join(", ").slice(0, 100).toWellFormed();
}
