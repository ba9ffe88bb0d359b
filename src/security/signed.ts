// The signed form of a message, which the first release and small clients use: the word `sealed`, the sender, a tag, and then the original
// message. It hides nothing.

/** A signed message. */
export interface SignedMessage {
  /** The claimed sender, which is a node or a client. */
  readonly sender: string;
  /** The tag, as bytes of text. */
  readonly tag: Uint8Array;
  /** The original message. */
  readonly payload: Uint8Array;
}

/** The length of a tag in hexadecimal digits: 128 bits. */
export const TAG_DIGITS = 32;

const MARK = new TextEncoder().encode("sealed ");
const SPACE = 0x20;
/** The longest name of a sender, in bytes. */
export const MAX_SENDER_BYTES = 64;

/** Adds the sender and the tag to a message. The name of the sender contains no space. */
export function encodeSigned(sender: string, tag: string, payload: Uint8Array): Uint8Array<ArrayBuffer> {
  const header = new TextEncoder().encode(`sealed ${sender} ${tag} `);
  const bytes = new Uint8Array(header.length + payload.length);
  bytes.set(header);
  bytes.set(payload, header.length);
  return bytes;
}

/** Splits a signed message without copying it; `null` if it is not signed. */
export function decodeSigned(bytes: Uint8Array): SignedMessage | null {
  if (!MARK.every((byte, at) => byte === bytes[at])) return null;
  const senderEnd = bytes.subarray(0, MARK.length + MAX_SENDER_BYTES + 1).indexOf(SPACE, MARK.length);
  const tagEnd = senderEnd + 1 + TAG_DIGITS;
  if (senderEnd <= MARK.length || bytes[tagEnd] !== SPACE) return null;
  const sender = new TextDecoder().decode(bytes.subarray(MARK.length, senderEnd));
  return { sender, tag: bytes.subarray(senderEnd + 1, tagEnd), payload: bytes.subarray(tagEnd + 1) };
}
