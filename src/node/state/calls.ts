// How the calls of a keyed machine are told from other writes and reads.
import type { Update } from "./entry.ts";
import { tryParse } from "./json.ts";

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
  const call = tryParse(query);
  return Array.isArray(call) && typeof call[0] === "string" ? JSON.stringify([call[0]]) : query;
}
