import { fnv1a } from "../../common/hash.ts";
import type { Call } from "./call.ts";
import { rowNamedBy } from "./built_ins.ts";

const MAX_LENGTH = 100;

/**
 * Returns a hash of the call's first name, which normally needs no parsing of the argument. Use it only to group calls.
 */
export function nameHashOf(call: Call): number {
  return fnv1a(call.form !== "reserved" || subjectOf(call) === null ? call.name.slice(0, MAX_LENGTH) : nameOf(call));
}

/** Returns the call's names as a short text, by which calls are reported and suspended. */
export function nameOf(call: Call): string {
  const names = [...new Set(call.names)].join(", ");
  const subject = subjectOf(call);
  return shortName(subject === null ? names : `${names} for ${subject}`);
}

export function shortName(name: string): string {
  return name.slice(0, MAX_LENGTH).toWellFormed();
}

/**
 * Returns the name of the action in a call of `.actions.claim`. A claim runs the user's conversions for that one
 * action. If those are slow or crash, the claims of other actions must not be suspended too.
 */
function subjectOf(call: Call): string | null {
  const name: unknown = rowNamedBy(call)?.runsPerName && Object(call.argument).name;
  return typeof name === "string" ? name : null;
}

/** A status must fit in a datagram. */
export const MAX_LISTED = 5;

export function listOf(names: readonly string[]): string {
  return names.slice(0, MAX_LISTED).map(shortName).join(", ");
}
