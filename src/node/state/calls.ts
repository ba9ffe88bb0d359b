// How the calls of a keyed machine are told from other writes and reads.
import type { Update } from "./entry.ts";
import { tryParse } from "./json.ts";
import { NEWEST_VERSION, rulesOf } from "./rules.ts";

/** Returns whether a keyed machine takes this update as a command. */
export function isCommand({ key, steps }: Pick<Update, "key" | "steps">): boolean {
  return !key && steps === undefined;
}

/** Returns whether a keyed machine takes a read of this key as a query. */
export function isQuery(key: string): boolean {
  return /^\[\s*"/.test(key);
}

/** Returns a query as errors quote it. Text that is not JSON stays as it is, to show the mistake. */
export function withoutArgument(query: string): string {
  const call = tryParse(unbind(query)[0]);
  return Array.isArray(call) && typeof call[0] === "string" ? JSON.stringify([call[0]]) : query;
}

/** The `version` for which a call was written, and the version `since` which it has meant the same. */
export type Binding = Readonly<{ since: number; version: number }>;

/** JSON cannot end like this, so an argument cannot pass for it. */
const BINDING = /\]@(?:([1-9]\d{0,15})-)?([1-9]\d{0,15})$/;
const MAX_BINDING_LENGTH = 40;

/** The binding is part of the text, as in `["add",1]@2-3`, so it passes through every relay, queue and cache. */
export function bind(call: string, { since, version }: Binding): string {
  return `${call}@${since === version ? "" : `${since}-`}${version}`;
}

export function unbind(text: string): readonly [call: string, binding: Binding | null] {
  const match = text.endsWith("]") ? null : BINDING.exec(text.slice(-MAX_BINDING_LENGTH));
  if (match === null) return [text, null];
  const [suffix, since, version] = match;
  return [text.slice(0, 1 - suffix.length), { since: Number(since ?? version), version: Number(version) }];
}

/**
 * Returns whether a cluster may have members that refuse a bound call. A new node reports version 1 until it has
 * joined.
 */
export function refusesBindings(protocolVersion: number): boolean {
  return protocolVersion > 1 && !rulesOf(Math.min(protocolVersion, NEWEST_VERSION)).checksDeploys;
}
