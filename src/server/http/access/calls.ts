// Maps a machine's commands and queries to keys that no collection can have, so that a token's prefixes can grant the
// right to call them.
import { MACHINE_PREFIX } from "../../../node/machine/replicated/program.ts";
import { MAX_KEY_UNITS } from "../../../node/state/limits.ts";
import { tryParse } from "../../../node/state/json.ts";
import { BUILT_INS, isWorkerCall } from "../../../node/machine/replicated/built_ins.ts";
import { ALL_TIMERS } from "../../../node/machine/replicated/timer_rows.ts";
import { unbind } from "../../../node/state/calls.ts";
import { isActionName, QUEUE_PREFIX } from "../../../node/machine/replicated/actions/rows.ts";

type Kind = "commands" | "queries";

/**
 * The final slash lets a prefix grant `add` without `addAll`. An invalid name maps to the prefix of all names, and
 * needs the right to all.
 */
export function keyOfCall(kind: Kind, name: unknown): string {
  // Only a prefix of all the machine's keys covers its header, so any other built-in call needs what a restore needs.
  if (BUILT_INS[kind].has(name)) return String(name).startsWith(".timers") ? ALL_TIMERS : MACHINE_PREFIX;
  const isName = typeof name === "string" && name.length < MAX_KEY_UNITS;
  return `${MACHINE_PREFIX}${kind}/${isName ? `${name.replace(/[%/]/g, encodeURIComponent)}/` : ""}`;
}

/**
 * Returns the keys to check for these calls, at least one. Keys are logged, so malformed text, which may hold an
 * argument, is not used as a name.
 */
export function keysOfCalls(kind: Kind, text: string): string[] {
  const json: unknown = /^[\p{ID_Continue}$.-]+$/u.test(text) ? [text] : tryParse(unbind(text)[0]);
  const calls: unknown[] = Array.isArray(json) && Array.isArray(json[0]) ? json : [json];
  const keys = calls.flatMap((call): string[] => {
    const [name, argument] = Array.isArray(call) ? call : [];
    if (isWorkerCall(name)) return keysOfWorkerCall(Object(argument));
    // A retry under another name calls that command.
    const names = name === ".timers.retry" && argument?.as !== undefined ? [name, argument.as] : [name];
    return names.map((name) => keyOfCall(kind, name));
  });
  return [...new Set(keys)];
}

/** A worker needs the right to its action, and to the commands that it returns. */
function keysOfWorkerCall({ name, results }: Readonly<Record<string, unknown>>): string[] {
  const commands = (Array.isArray(results) ? results : []).map((result) => result?.command).filter(Array.isArray);
  return [
    QUEUE_PREFIX + (isActionName(name) ? `${name}/` : ""),
    ...commands.map(([name]) => keyOfCall("commands", name)),
  ];
}
