import { fromJson, tryParse } from "../../node/state/json.ts";
import { builtInOf } from "../../node/state/keyed/built_ins.ts";

/** Returns the call that continues a built-in call of a keyed machine; `null` if it is complete, or no such call. */
export function nextPageCall(kind: "commands" | "queries", call: string | null, result: string | null): string | null {
  if (call === null || result === null || builtInOf(kind, call) === null) return null;
  const { after } = Object(tryParse(result));
  const [name, options] = fromJson<[string, { after?: unknown }?]>(call);
  return after === undefined || after === options?.after ? null : JSON.stringify([name, { ...options, after }]);
}
