// Maps a machine's commands and queries to keys that no collection can have, so that a token's prefixes can grant the
// right to call them.
import { MACHINE_PREFIX } from "../../../store/machine_keys.ts";
import { MAX_KEY_UNITS } from "../../../store/limits.ts";
import { BUILT_INS, type BuiltIn } from "../../../machine/run/built_ins.ts";
import { Call } from "../../../machine/run/call.ts";

type Kind = "commands" | "queries";

/** Keys are logged, so other text that is no JSON array is not used as a name: it may hold an argument. */
const BARE_NAME = /^[\p{ID_Continue}$.-]+$/u;

/** Returns the keys to check for these calls, at least one. */
export function keysOfCalls(kind: Kind, text: string): string[] {
  const { json, parts } = new Call(kind === "queries" ? "query" : "command", text);
  const keys = (Array.isArray(json) || BARE_NAME.test(text) ? parts : [[]]).flatMap(([name, argument]) => {
    const { right, causes } = builtInNamed(kind, name) ?? {};
    const own = typeof right === "function" ? right(Object(argument)) : keyOfCall(kind, name)!;
    const caused = causes?.(Object(argument)) ?? [];
    return [own, ...caused.map((name) => keyOfCall("commands", name) ?? MACHINE_PREFIX)];
  });
  return [...new Set(keys)];
}

/**
 * Returns the key for a name; `null` if that depends on the argument. The final slash lets a prefix grant `add` without
 * `addAll`. An invalid name maps to the prefix of all names, and needs the right to all.
 */
export function keyOfCall(kind: Kind, name: unknown): string | null {
  const builtIn = builtInNamed(kind, name);
  if (builtIn !== undefined) return typeof builtIn.right === "function" ? null : builtIn.right ?? MACHINE_PREFIX;
  const isName = typeof name === "string" && name.length < MAX_KEY_UNITS;
  return `${MACHINE_PREFIX}${kind}/${isName ? `${name.replace(/[%/]/g, encodeURIComponent)}/` : ""}`;
}

function builtInNamed(kind: Kind, name: unknown): BuiltIn | undefined {
  const builtIn = BUILT_INS.get(name);
  return builtIn?.kind === (kind === "queries" ? "query" : "command") ? builtIn : undefined;
}
