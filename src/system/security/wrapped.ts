// A client may wrap an encrypted message in a signed one, as the base64 text of the field `sealed`.

const PREFIX = new TextEncoder().encode('{"sealed":"');
const QUOTE = '"'.charCodeAt(0);

/** Returns the wrapped message, still in base64; `null` if the payload has none. */
export function unwrap(payload: Uint8Array): Uint8Array | null {
  if (!PREFIX.every((byte, at) => byte === payload[at])) return null;
  return payload.subarray(PREFIX.length, payload.indexOf(QUOTE, PREFIX.length));
}
