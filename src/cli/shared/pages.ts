import { tryParse } from "../../node/state/json.ts";
import { Call } from "../../node/state/calls.ts";

/** Returns the call that continues a built-in call of a keyed machine; `null` if it is complete, or no such call. */
export function nextPageCall(text: string | null, result: string | null): string | null {
  const call = new Call("command", text ?? "");
  if (result === null || call.form !== "reserved" || call.binding !== null || !call.isSingle) return null;
  const { after } = Object(tryParse(result));
  const options = call.argument as { after?: unknown } | undefined;
  return after === undefined || after === options?.after ? null : JSON.stringify([call.name, { ...options, after }]);
}
