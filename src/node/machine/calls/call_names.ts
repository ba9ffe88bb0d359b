import type { Update } from "../../state/entry.ts";
import { fnv1a } from "../../state/hash.ts";
import { tryParse } from "../../state/json.ts";
import { unbind } from "../../state/calls.ts";

export interface Call {
  readonly kind: "command" | "timer" | "upkeep" | "query" | "migration" | "index";
  /** Its name and argument. */
  readonly text: string;
  /** The name of the HTTP token that has sent it. */
  readonly token?: string | undefined;
}

/** This call runs the conversions of one action. If those are slow or crash, other actions must not take the blame. */
const CLAIM = ".actions.claim";

/**
 * Hashes the first name in a call without parsing it, which would be slow. Names may collide, so use the result only to
 * group calls.
 */
export function nameHashOf({ value }: Pick<Update, "value">): number {
  const name = /^[\s["]{0,9}([^",]{0,100})/.exec(value ?? "")![1]!;
  return fnv1a(name === CLAIM ? nameOf(value!) : name);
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

/** Returns those names as a short text, by which calls are suspended. For a claim, it includes the action. */
export function nameOf(call: string): string {
  const names = [...new Set(namesIn(call))].join(", ");
  const action: unknown = names === CLAIM ? Object(tryParse(unbind(call)[0]))[1]?.name : undefined;
  return (typeof action === "string" ? `${names} for ${action}` : names).slice(0, 100).toWellFormed();
}
