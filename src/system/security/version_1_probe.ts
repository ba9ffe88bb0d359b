// Detects nodes of 0.1 (protocol version 1). A probe wraps an encrypted message in a malformed request: those nodes
// refuse the request, while newer ones unwrap the message and never send a refusal.

const encoder = new TextEncoder();
const PROBE_PREFIX = encoder.encode('{"sealed":"');
const QUOTE = '"'.charCodeAt(0);

export function encodeProbe(base64: string, requestId: string): Uint8Array {
  return encoder.encode(`{"sealed":"${base64}","requests":[{"requestId":"${requestId}"}]}`);
}

/** Returns the wrapped message, still in base64; `null` if the payload is not a probe. */
export function decodeProbe(payload: Uint8Array): Uint8Array | null {
  if (!PROBE_PREFIX.every((byte, at) => byte === payload[at])) return null;
  return payload.subarray(PROBE_PREFIX.length, payload.indexOf(QUOTE, PROBE_PREFIX.length));
}
