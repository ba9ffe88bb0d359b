// How commands and queries travel: as `["add",{"item":"chair"}]`. A name alone needs no JSON.
import type { Command } from "../node/state/state_machine.ts";

/** A name with its argument. */
export type Call = readonly [name: string, argument?: unknown];

/** The longest part of a text that is shown in a reason, in characters. */
const MAX_QUOTED = 60;

/** How deep an argument may be nested. Far deeper ones overflow the stack, and not on every node at the same depth. */
const MAX_DEPTH = 64;

/**
 * What every object inherits. With such a name, `(state[user] ??= {})[key] = value` would change JavaScript itself, and not the state. The
 * list is written out, because it must be the same on every node.
 */
const INHERITED: ReadonlySet<unknown> = new Set([
  ...["constructor", "hasOwnProperty", "isPrototypeOf", "propertyIsEnumerable", "toLocaleString", "toString"],
  ...["valueOf", "__proto__", "__defineGetter__", "__defineSetter__", "__lookupGetter__", "__lookupSetter__"],
]);

/** Returns the commands that a value contains. Throws if one of them does not exist. */
export function callsIn(
  { value, key, expect, expectInstance }: Command,
  names: readonly string[],
): { readonly calls: readonly Call[]; readonly isList: boolean } {
  if (value === null) throw new Error(`this machine deletes nothing: ${advice("command", names)}`);
  if (key || expect !== undefined || expectInstance !== undefined) {
    throw new Error("commands of this machine have neither a key nor a condition: check the condition in the command");
  }
  const json = names.includes(value) ? [value] : parsed(value);
  const isList = Array.isArray(json) && json.length > 0 && json.every(Array.isArray);
  const calls = (isList ? json : [json]).map((call) => checked("command", call, value, names));
  return { calls, isList };
}

/** Returns the query that a key contains. Throws if it does not exist. */
export function questionIn(key: string, names: readonly string[]): Call {
  return checked("query", names.includes(key) ? [key] : parsed(key), key, names);
}

function checked(what: string, call: unknown, text: string, names: readonly string[]): Call {
  if (Array.isArray(call) && call.length <= 2 && names.includes(call[0])) {
    checkArgument(call[1], 0);
    return call as unknown as Call;
  }
  const quoted = text.length > MAX_QUOTED ? `${text.slice(0, MAX_QUOTED)}...` : text;
  throw new Error(`${quoted} is no ${what} of this machine: ${advice(what, names)}`);
}

function checkArgument(part: unknown, depth: number): void {
  if (INHERITED.has(part)) throw new Error(`every object of JavaScript has a "${part}": use another name`);
  if (typeof part !== "object" || part === null) return;
  if (depth >= MAX_DEPTH) throw new Error(`the argument is nested more than ${MAX_DEPTH} levels deep`);
  for (const [key, value] of Object.entries(part)) {
    checkArgument(key, depth + 1);
    checkArgument(value, depth + 1);
  }
}

function advice(what: string, names: readonly string[]): string {
  return names.length === 0
    ? `it has no ${what}`
    : `use ["NAME", ARGUMENT] with one of these names: ${names.join(", ")}`;
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** A command in words: `add {"item":"chair"}`. Other texts stay as they are. */
export function wordsOf(value: string): string {
  const json = value.startsWith("[") ? parsed(value) : null;
  const calls: readonly unknown[] = Array.isArray(json) && json.length > 0 && json.every(Array.isArray) ? json : [json];
  const isCall = (call: unknown): call is readonly unknown[] =>
    Array.isArray(call) && typeof call[0] === "string" && call.length <= 2;
  if (!calls.every(isCall)) return value;
  return calls.map(inWords).join(", ");
}

function inWords([name, ...argument]: readonly unknown[]): string {
  return [name, ...argument.map((part) => JSON.stringify(part))].join(" ");
}
