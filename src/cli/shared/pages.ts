import { fromJson, tryParse } from "../../node/state/json.ts";

/** The built-in calls that have pages. Importing their table would slow down the start of every `get`. */
const PAGED = { queries: /^\s*\[\s*"\.timers"/, commands: /^\s*\[\s*"\.timers\.(cancel|retry)"/ };

/** Returns the call that continues a built-in call of a keyed machine; `null` if it is complete, or no such call. */
export function nextPageCall(kind: "commands" | "queries", call: string | null, result: string | null): string | null {
  if (call === null || result === null || !PAGED[kind].test(call) || !tryParse(call)) return null;
  const { after } = Object(tryParse(result));
  const [name, options] = fromJson<[string, { after?: unknown }?]>(call);
  return after === undefined || after === options?.after ? null : JSON.stringify([name, { ...options, after }]);
}
