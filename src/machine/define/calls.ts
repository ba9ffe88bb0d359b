// The encoding of commands and queries: `["add",{"item":"chair"}]`, or a bare name if there is no argument.
import type { Command } from "../../store/state_machine.ts";
import { tryParse } from "../../common/json.ts";
import { withoutArgument } from "../run/call.ts";
import { invalidArgument, RefusalError } from "../../store/refusals.ts";

export type Call = readonly [name: string, argument?: unknown];

/** Maximum characters of the input quoted in an error. */
const MAX_QUOTED = 60;

/** Maximum nesting of an argument. A deeper one could overflow the stack. */
const MAX_DEPTH = 64;

/** Returns the commands that a value contains. Throws if one of them does not exist. */
export function parseCommands(
  { value, key, expect, expectInstance }: Command,
  names: readonly string[],
): { readonly calls: readonly Call[]; readonly isList: boolean } {
  if (value === null) throw invalidArgument(`this machine deletes nothing: ${usageHint("command", names)}`);
  if (key || expect !== undefined || expectInstance !== undefined) {
    throw invalidArgument(
      "commands of this machine have neither a key nor a condition: check the condition in the command",
    );
  }
  const json = names.includes(value) ? [value] : tryParse(value);
  const isList = Array.isArray(json) && json.length > 0 && json.every(Array.isArray);
  const calls = (isList ? json : [json]).map((call) => validateCall("command", call, value, names));
  return { calls, isList };
}

/** Returns the query that a key contains. Throws if it does not exist. */
export function parseQuery(key: string, names: readonly string[]): Call {
  return validateCall("query", names.includes(key) ? [key] : tryParse(key), key, names);
}

function validateCall(kind: string, call: unknown, text: string, names: readonly string[]): Call {
  if (Array.isArray(call) && call.length <= 2 && names.includes(call[0])) {
    checkArgument(call[1], 0);
    return call as unknown as Call;
  }
  const hasExtraArguments = Array.isArray(call) && call.length > 2;
  const shown = kind === "query" ? withoutArgument(text) + (hasExtraArguments ? " with several arguments" : "") : text;
  const quoted = shown.length > MAX_QUOTED ? `${shown.slice(0, MAX_QUOTED)}...` : shown;
  throw new RefusalError({
    code: hasExtraArguments ? "argument" : "unknown_name",
    text: `${quoted} is no ${kind} of this machine: ${usageHint(kind, names)}`,
  });
}

function checkArgument(part: unknown, depth: number): void {
  if (typeof part !== "object" || part === null) return;
  if (depth >= MAX_DEPTH) throw invalidArgument(`the argument is nested more than ${MAX_DEPTH} levels deep`);
  for (const inner of Object.values(part)) checkArgument(inner, depth + 1);
}

function usageHint(kind: string, names: readonly string[]): string {
  return names.length === 0
    ? `it has no ${kind}`
    : `use ["NAME", ARGUMENT] with one of these names: ${names.join(", ")}`;
}
