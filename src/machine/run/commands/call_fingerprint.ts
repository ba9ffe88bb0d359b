// Recognizes the repeat of a call under an idempotency key.
import { addText } from "../../../store/rows/digest.ts";
import { fnv1a } from "../../../common/hash.ts";
import { fromJson } from "../../../common/json.ts";
import type { Call } from "../call.ts";

/** A longer call is compared as text, because normalizing it could use up a short time limit. */
const MAX_NORMALIZED_UNITS = 20_000;
/** Matches each string too, so that the digits in it are passed over. */
const NUMBER_OR_STRING = /(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?|"(?:[^"\\]|\\.)*"?/gi;

export interface Fingerprint {
  /** A hash of the call as it is parsed. A kept answer may have only this. */
  readonly call: string;
  /** A hash that keeps every digit of large numbers. Present only if parsing the call may round one. */
  readonly exact?: string;
}

export function fingerprintOf({ unbound: text }: Call): Fingerprint {
  const call = hash(normalize(text));
  const exact = text.length > MAX_NORMALIZED_UNITS ? text : quoteLargeNumbers(text);
  return exact === text ? { call } : { call, exact: hash(normalize(exact)) };
}

function hash(text: string): string {
  return `${fnv1a(text).toString(36)}.${(addText(1, text) >>> 0).toString(36)}`;
}

function sortProperties(_name: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1));
}

/** A repeat may come from another process, whose JSON has other spaces, escapes or order of properties. */
function normalize(call: string): string {
  try {
    return call.length > MAX_NORMALIZED_UNITS ? call : JSON.stringify(fromJson(call), sortProperties);
  } catch {
    // The call is malformed, or nested too deeply for the stack.
    return call;
  }
}

/**
 * Turns the numbers from 2^53 on into canonical strings, so that parsing does not round them, and different spellings
 * of one number stay equal.
 */
function quoteLargeNumbers(call: string): string {
  return call.replace(NUMBER_OR_STRING, (token, sign, whole?: string, fraction = "", exponent = "0") => {
    if (whole === undefined || Math.abs(Number(token)) <= Number.MAX_SAFE_INTEGER) return token;
    const digits = `${whole}${fraction}`;
    const significant = /[1-9](\d*[1-9])?/.exec(digits)!;
    return `"${sign}0.${significant[0]}e${whole.length - significant.index + Number(exponent)}"`;
  });
}
