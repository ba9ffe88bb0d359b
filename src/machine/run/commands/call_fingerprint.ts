// Recognizes the repeat of a call under an idempotency key.
import { addText } from "../../../store/rows/digest.ts";
import { fnv1a } from "../../../common/hash.ts";
import { fromJson, roundsNumber } from "../../../common/json.ts";
import type { Call } from "../call.ts";

/** A longer call is compared as text, because normalizing it could use up a short time limit. */
const MAX_NORMALIZED_UNITS = 20_000;
/** Returns a hash of the call as it is parsed. */
export function fingerprintOf({ unbound }: Call): string {
  const text = normalize(unbound);
  return `${fnv1a(text).toString(36)}.${(addText(1, text) >>> 0).toString(36)}`;
}

function sortProperties(_name: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1));
}

/** A repeat may come from another process, whose JSON has other spaces, escapes or order of properties. */
function normalize(call: string): string {
  try {
    return call.length > MAX_NORMALIZED_UNITS || roundsNumber(call)
      ? call
      : JSON.stringify(fromJson(call), sortProperties);
  } catch {
    // The call is malformed, or nested too deeply for the stack.
    return call;
  }
}
