// Maps a machine's commands and queries to keys that no collection can have, so that a token's prefixes can grant the
// right to call them.
import { MACHINE_PREFIX } from "../../../node/state/keyed/program.ts";
import { MAX_KEY_UNITS } from "../../../node/state/limits.ts";
import { tryParse } from "../../../node/state/json.ts";
import type { NodeView } from "../node_view.ts";

type Kind = "commands" | "queries";

/** Returns whether the machine has commands and queries. Any other would take a call for a value or a key. */
export function takesCalls({ state: { runner, machine } }: NodeView): boolean {
  return runner.program !== null || "definition" in machine;
}

/**
 * The final slash lets a prefix grant `add` without `addAll`. An invalid name maps to the prefix of all names, and
 * needs the right to all.
 */
export function keyOfCall(kind: Kind, name: unknown): string {
  const isName = typeof name === "string" && name.length < MAX_KEY_UNITS;
  return `${MACHINE_PREFIX}${kind}/${isName ? `${name.replace(/[%/]/g, encodeURIComponent)}/` : ""}`;
}

/**
 * Returns the keys to check for these calls, at least one. Keys are logged, so malformed text, which may hold an
 * argument, is not used as a name.
 */
export function keysOfCalls(kind: Kind, text: string): string[] {
  const json: unknown = /^[\p{ID_Continue}$.-]+$/u.test(text) ? [text] : tryParse(text);
  const calls: unknown[] = Array.isArray(json) && Array.isArray(json[0]) ? json : [json];
  return [...new Set(calls.map((call) => keyOfCall(kind, Array.isArray(call) ? call[0] : null)))];
}
