// Recognizes the repeat of a call under an idempotency key.
import { addText } from "../../../store/rows/digest.ts";
import { fnv1a } from "../../../common/hash.ts";
import { fromJson, roundsNumber } from "../../../common/json.ts";
import type { Call } from "../call.ts";

/** A longer call is compared as text, because normalizing it could use up a short time limit. */
const MAX_NORMALIZED_UNITS = 20_000;

/** Returns a hash of the call as it is parsed. Answers store it, so it must never change. */
export function fingerprintOf({ unbound }: Call): string {
  const text = normalize(unbound);
  return `${fnv1a(text).toString(36)}.${(addText(1, text) >>> 0).toString(36)}`;
}

/** A replacer for `JSON.stringify` would be slower than this copy. */
function sorted(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(sorted);
  return Object.fromEntries(Object.keys(value).sort().map((name) => [name, sorted(value[name as never])]));
}

/** A repeat may come from another process, whose JSON has other spaces, escapes or order of properties. */
function normalize(call: string): string {
  try {
    return call.length > MAX_NORMALIZED_UNITS || roundsNumber(call) ? call : JSON.stringify(sorted(fromJson(call)));
  } catch {
    // The call is malformed, or nested too deeply for the stack.
    return call;
  }
}
