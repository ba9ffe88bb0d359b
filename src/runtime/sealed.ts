// The sealed form of a message: encrypted and authenticated. `formats.md` specifies it.
import { MAX_SENDER_BYTES } from "./signed.ts";

/** The library of the runtime that does the computing. */
export type Crypto = typeof import("node:crypto");

/** The ciphers, by the word with which their messages begin. Bun lacks the first one. */
export const CIPHERS = { chacha: "chacha20-poly1305", aesgcm: "aes-256-gcm" } as const;

/** The word of a cipher. */
export type Cipher = keyof typeof CIPHERS;

/** The length of a fingerprint, in bytes. */
const FINGERPRINT_BYTES = 4;
const [KEY_BYTES, SALT_BYTES, NONCE_BYTES, COUNTER_BYTES, TAG_BYTES] = [32, 16, 12, 8, 16];
/** What stands between the sender and the content. */
const FIXED_BYTES = FINGERPRINT_BYTES + SALT_BYTES + COUNTER_BYTES;
const WORD_LENGTH = 6;
const SPACE = 0x20;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** A sealed message that has not been opened. */
export interface SealedMessage {
  /** Its cipher. */
  readonly cipher: Cipher;
  /** The claimed sender. */
  readonly sender: string;
  /** The fingerprint of the secret. */
  readonly fingerprint: string;
  /** The salt of the key. */
  readonly salt: Uint8Array;
  /** Everything before the content. */
  readonly header: Uint8Array;
  /** The encrypted message, and the tag after it. */
  readonly content: Uint8Array;
}

/** Returns bytes derived from a secret for one purpose, as in RFC 5869. */
function derive(crypto: Crypto, secret: Uint8Array, salt: Uint8Array, purpose: string, length: number): Uint8Array {
  return new Uint8Array(crypto.hkdfSync("sha256", secret, salt, purpose, length));
}

/** Returns a short name for a secret, which says nothing else about it. */
export function fingerprintOf(crypto: Crypto, secret: Uint8Array): string {
  return toHex(derive(crypto, secret, new Uint8Array(), "paxos fingerprint", FINGERPRINT_BYTES));
}

/** Returns the key that belongs to a salt. */
export function keyOf(crypto: Crypto, cipher: Cipher, secret: Uint8Array, salt: Uint8Array): Uint8Array {
  return derive(crypto, secret, salt, `paxos ${cipher}`, KEY_BYTES);
}

/** Seals messages with a key that nobody else uses. So a counter is a safe nonce. */
export class SealingKey {
  readonly #crypto: Crypto;
  readonly #cipher: Cipher;
  readonly #key: Uint8Array;
  readonly #header: Uint8Array;
  #count = 0;

  /** Makes a new key from the secret. Only tests give the salt. */
  constructor(
    crypto: Crypto,
    cipher: Cipher,
    sender: string,
    secret: Uint8Array,
    salt: Uint8Array = crypto.randomBytes(SALT_BYTES),
  ) {
    this.#crypto = crypto;
    this.#cipher = cipher;
    this.#key = keyOf(crypto, cipher, secret, salt);
    const start = encoder.encode(`${cipher} ${sender} `);
    this.#header = new Uint8Array(start.length + FIXED_BYTES);
    this.#header.set(start);
    this.#header.set(fromHex(fingerprintOf(crypto, secret)), start.length);
    this.#header.set(salt, start.length + FINGERPRINT_BYTES);
  }

  /** Seals a message for the receiver. */
  seal(receiver: string, payload: Uint8Array): Uint8Array<ArrayBuffer> {
    const { length } = this.#header;
    const bytes = new Uint8Array(length + payload.length + TAG_BYTES);
    const counter = new DataView(bytes.buffer, length - COUNTER_BYTES);
    bytes.set(this.#header);
    counter.setBigUint64(0, BigInt(this.#count++));
    const header = bytes.subarray(0, length);
    const cipher = this.#crypto.createCipheriv(nameOf(this.#cipher), this.#key, nonceIn(header), OPTIONS);
    cipher.setAAD(additionalData(header, receiver), { plaintextLength: payload.length });
    bytes.set(cipher.update(payload), length);
    cipher.final();
    bytes.set(cipher.getAuthTag(), length + payload.length);
    return bytes;
  }
}

/** Splits a sealed message without copying it; `null` if it is not sealed. */
export function decodeSealed(bytes: Uint8Array): SealedMessage | null {
  const cipher = cipherOf(bytes);
  if (cipher === null || bytes[WORD_LENGTH] !== SPACE) return null;
  const start = WORD_LENGTH + 1;
  const senderEnd = bytes.subarray(0, start + MAX_SENDER_BYTES + 1).indexOf(SPACE, start);
  const contentStart = senderEnd + 1 + FIXED_BYTES;
  if (senderEnd <= start || bytes.length < contentStart + TAG_BYTES) return null;
  const saltStart = senderEnd + 1 + FINGERPRINT_BYTES;
  return {
    cipher,
    sender: decoder.decode(bytes.subarray(start, senderEnd)),
    fingerprint: toHex(bytes.subarray(senderEnd + 1, saltStart)),
    salt: bytes.subarray(saltStart, saltStart + SALT_BYTES),
    header: bytes.subarray(0, contentStart),
    content: bytes.subarray(contentStart),
  };
}

/** Returns what a message says to this receiver; `null` if it has another key, or was changed. */
export function openSealed(
  crypto: Crypto,
  { cipher, header, content }: SealedMessage,
  key: Uint8Array,
  receiver: string,
): Uint8Array | null {
  const encrypted = content.subarray(0, -TAG_BYTES);
  try {
    // Anybody can name a cipher that this runtime lacks.
    const decipher = crypto.createDecipheriv(nameOf(cipher), key, nonceIn(header), OPTIONS);
    decipher.setAAD(additionalData(header, receiver), { plaintextLength: encrypted.length });
    decipher.setAuthTag(content.subarray(-TAG_BYTES));
    const payload = decipher.update(encrypted);
    // Only this checks the tag.
    decipher.final();
    return payload;
  } catch {
    return null;
  }
}

const OPTIONS = { authTagLength: TAG_BYTES };

/** The types of the library know the ciphers apart, but all of them have the same methods. */
function nameOf(cipher: Cipher): "chacha20-poly1305" {
  return CIPHERS[cipher] as "chacha20-poly1305";
}

function cipherOf(bytes: Uint8Array): Cipher | null {
  for (const [word, cipher] of WORDS) if (word.every((byte, at) => byte === bytes[at])) return cipher;
  return null;
}

const WORDS = (Object.keys(CIPHERS) as Cipher[]).map((cipher) => [encoder.encode(cipher), cipher] as const);

/** The counter is the last part of the header. */
function nonceIn(header: Uint8Array): Uint8Array {
  const nonce = new Uint8Array(NONCE_BYTES);
  nonce.set(header.subarray(-COUNTER_BYTES), NONCE_BYTES - COUNTER_BYTES);
  return nonce;
}

/** A message that was sent back to its sender, or on to somebody else, does not open. */
function additionalData(header: Uint8Array, receiver: string): Uint8Array {
  const name = encoder.encode(receiver);
  const data = new Uint8Array(header.length + name.length);
  data.set(header);
  data.set(name, header.length);
  return data;
}

function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

function fromHex(text: string): Uint8Array {
  return Uint8Array.from(text.match(/../g) ?? [], (digits) => parseInt(digits, 16));
}
