// What a token may do with keys, leases and the calls of a machine. Whatever no prefix grants is denied.
import { BUILT_INS, type BuiltIn } from "../../../machine/run/built_ins.ts";
import { Call } from "../../../machine/run/call.ts";
import { MAX_NOTE_UNITS } from "../../../protocol/wire/store_shapes.ts";
import { ALL_VALUES, MAX_KEY_UNITS } from "../../../store/limits.ts";
import { MACHINE_PREFIX } from "../../../machine/machine_keys.ts";
import type { KeyLease, Step } from "../../../store/steps.ts";
import { noteWithOwner, splitNote } from "../../../system/security/lease_owner.ts";
import type { Token } from "../../../system/security/token.ts";
import type { Target } from "../node_view.ts";
import { RequestError } from "../requests.ts";

export type Right = "read" | "write";
export type LeaseUse = "read" | "renew" | "attach keys to" | "end";

export const EVERY_KEY: Target = { key: "", prefix: true };

/**
 * Returns whether the token has the right on the key, or on all of the prefix. A program would take a filtered list for
 * complete.
 */
export function covers({ read, write }: Token, right: Right, { key, prefix }: Target): boolean {
  const start = key === ALL_VALUES && !prefix ? "" : key;
  const grants = (granted: string): boolean => start.startsWith(granted);
  return write.some(grants) || (right === "read" && read.some(grants));
}

/** `keys` are those attached to the lease. They may be out of date, so they never justify ending it. */
export function mayUseLease(token: Token, use: LeaseUse, lease: KeyLease, keys: ReadonlySet<string>): boolean {
  const right = use === "read" ? "read" : "write";
  const { owner } = splitNote(lease.note);
  if (covers(token, right, EVERY_KEY) || (owner !== null && owner === token.name)) return true;
  // A lease without an owner may be used, but not ended, so that an application keeps its session when it gets a named
  // token.
  const isOpen = use === "read" || (owner === null && use !== "end");
  return isOpen && keys.size > 0 && keys.values().every((key) => covers(token, right, { key }));
}

export function describeTarget({ key, prefix }: Target): string {
  if (key === (prefix ? "" : ALL_VALUES)) return "every key";
  if (key === "") return "the empty key, which is the default";
  return `the ${prefix ? "prefix" : "key"} ${JSON.stringify(key.slice(0, 200))}`;
}

export function describeRights(token: Token): string {
  const rights = (["write", "read"] as const).filter((right) => token[right].length > 0)
    .map((right) => `${right} ${token[right].map((key) => key === "" ? "every key" : JSON.stringify(key)).join(", ")}`);
  return rights.length === 0 ? "it has no rights on keys" : `it may ${rights.join(" and ")}`;
}

type Kind = "commands" | "queries";

/** Keys are logged, so other text that is no JSON array is not used as a name: it may hold an argument. */
const BARE_NAME = /^[\p{ID_Continue}$.-]+$/u;

/**
 * Returns the keys to check for these calls, at least one. No collection can have these keys, so a token's prefixes can
 * grant the right to call them.
 */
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

export type LeaseStep = Step & { readonly lease: string };

export const STAND_IN = /missing-[0-9a-f]{32}/;

/** Returns an ID that no lease has, and that matches `STAND_IN`. */
export function missingLease(): string {
  return `missing-${crypto.randomUUID().replaceAll("-", "")}`;
}

export function namesLease(step: Step): step is LeaseStep {
  return "lease" in step && step.lease !== undefined;
}

export function withOwner(name: string | null, step: Step): Step {
  if (name === null || step.op !== "grant") return step;
  const note = noteWithOwner(name, step.note);
  if (note.length <= MAX_NOTE_UNITS) return { ...step, note };
  const maxLength = MAX_NOTE_UNITS - noteWithOwner(name).length;
  throw new RequestError(`the note of a lease also records its token: shorten it to ${maxLength} characters`);
}
