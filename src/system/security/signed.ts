// The signed, unencrypted format for minimal clients: `sealed SENDER TAG PAYLOAD`.
import { concat } from "../platform/bytes.ts";

export interface SignedMessage {
  /** The claimed sender, which is a node or a client. */
  readonly sender: string;
  /** The HMAC in ASCII hexadecimal. */
  readonly tag: Uint8Array;
  readonly payload: Uint8Array;
}

/** The length of a tag in hexadecimal digits: 128 bits. */
export const TAG_DIGITS = 32;

const encoder = new TextEncoder();
const PREFIX = encoder.encode("sealed ");
const SPACE = 0x20;
export const MAX_SENDER_BYTES = 64;

/** `sender` must not contain a space. */
export function encodeSigned(sender: string, tag: string, payload: Uint8Array): Uint8Array {
  return concat([encoder.encode(`sealed ${sender} ${tag} `), payload]);
}

/** Splits a signed message without copying it; `null` if it is not signed. */
export function decodeSigned(bytes: Uint8Array): SignedMessage | null {
  if (!PREFIX.every((byte, at) => byte === bytes[at])) return null;
  const senderEnd = bytes.subarray(0, PREFIX.length + MAX_SENDER_BYTES + 1).indexOf(SPACE, PREFIX.length);
  const tagEnd = senderEnd + 1 + TAG_DIGITS;
  if (senderEnd <= PREFIX.length || bytes[tagEnd] !== SPACE) return null;
  const sender = new TextDecoder().decode(bytes.subarray(PREFIX.length, senderEnd));
  return { sender, tag: bytes.subarray(senderEnd + 1, tagEnd), payload: bytes.subarray(tagEnd + 1) };
}

const WRAPPED_PREFIX = new TextEncoder().encode('{"sealed":"');
const QUOTE = '"'.charCodeAt(0);

/**
 * A client may wrap an encrypted message in a signed one, as the base64 text of the field `sealed`. Returns that text;
 * `null` if the payload has none.
 */
export function unwrap(payload: Uint8Array): Uint8Array | null {
  if (!WRAPPED_PREFIX.every((byte, at) => byte === payload[at])) return null;
  return payload.subarray(WRAPPED_PREFIX.length, payload.indexOf(QUOTE, WRAPPED_PREFIX.length));
}
