// The sealed form of a message: encrypted and authenticated. `formats.md` specifies it.
import { allocate } from "../platform/bytes.ts";
import { MAX_SENDER_BYTES } from "./signed.ts";

/** The library of the runtime that does the computing. */
export type Crypto = typeof import("node:crypto");

/** The ciphers, by the word with which their messages begin. Bun lacks the first one. */
export const CIPHERS = { chacha: "chacha20-poly1305", aesgcm: "aes-256-gcm" } as const;

/** The word of a cipher. */
export type Cipher = keyof typeof CIPHERS;

/** How many senders and receivers to remember. Only those who know the secret get in. */
export const MAX_KEYS = 8192;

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
function keyOf(crypto: Crypto, cipher: Cipher, secret: Uint8Array, salt: Uint8Array): Uint8Array {
  return derive(crypto, secret, salt, `paxos ${cipher}`, KEY_BYTES);
}

/** What a cipher needs besides its key, for the messages of one sender to one receiver. Only the counter changes. */
class Inputs {
  /** The header, and then the receiver. So a message that was sent back to its sender, or on to somebody else, does not open. */
  readonly additionalData: Uint8Array;
  readonly nonce: Uint8Array = new Uint8Array(NONCE_BYTES);
  readonly headerBytes: number;

  constructor(header: Uint8Array, receiver: string) {
    this.headerBytes = header.length;
    this.additionalData = Uint8Array.of(...header, ...encoder.encode(receiver));
  }

  /** Takes the counter of a message, which is the last part of its header. */
  countAs(message: Uint8Array): void {
    const { additionalData, nonce, headerBytes } = this;
    for (let back = 1; back <= COUNTER_BYTES; back++) {
      nonce[NONCE_BYTES - back] = additionalData[headerBytes - back] = message[headerBytes - back]!;
    }
  }
}

/** Seals messages with a key that nobody else uses. So a counter is a safe nonce. */
export class SealingKey {
  readonly #crypto: Crypto;
  readonly #cipher: Cipher;
  readonly #key: Uint8Array;
  /** The header of the next message. */
  readonly #header: Uint8Array;
  readonly #inputs = new Map<string, Inputs>();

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
    const header = this.#header;
    const bytes = allocate(header.length + payload.length + TAG_BYTES);
    bytes.set(header);
    // Adds one to the counter, with the carry.
    for (let at = header.length - 1; ++header[at]! > 0xff;) at--;
    const inputs = this.#inputsFor(receiver);
    inputs.countAs(bytes);
    const cipher = this.#crypto.createCipheriv(nameOf(this.#cipher), this.#key, inputs.nonce, OPTIONS);
    cipher.setAAD(inputs.additionalData, { plaintextLength: payload.length });
    bytes.set(cipher.update(payload), header.length);
    cipher.final();
    bytes.set(cipher.getAuthTag(), header.length + payload.length);
    return bytes;
  }

  #inputsFor(receiver: string): Inputs {
    let inputs = this.#inputs.get(receiver);
    if (inputs !== undefined) return inputs;
    if (this.#inputs.size >= MAX_KEYS) this.#inputs.clear();
    this.#inputs.set(receiver, inputs = new Inputs(this.#header, receiver));
    return inputs;
  }
}

/** Opens what one sender has sealed with one key. */
export class OpeningKey {
  readonly #crypto: Crypto;
  readonly #cipher: Cipher;
  readonly #key: Uint8Array;
  readonly #inputs: Inputs;

  /** Derives the key of this message from the secret. */
  constructor(crypto: Crypto, { cipher, salt, header }: SealedMessage, secret: Uint8Array, receiver: string) {
    this.#crypto = crypto;
    this.#cipher = cipher;
    this.#key = keyOf(crypto, cipher, secret, salt);
    this.#inputs = new Inputs(header, receiver);
  }

  /** Returns whether the header of a message is that of the first one, but for the counter. */
  fits(message: Uint8Array): boolean {
    const { additionalData, headerBytes } = this.#inputs;
    for (let at = 0; at < headerBytes - COUNTER_BYTES; at++) if (message[at] !== additionalData[at]) return false;
    return message.length >= headerBytes + TAG_BYTES;
  }

  /** Returns what a message that fits says; `null` if it is for another receiver, or was changed. */
  open(message: Uint8Array): Uint8Array | null {
    const inputs = this.#inputs;
    const encrypted = message.subarray(inputs.headerBytes, -TAG_BYTES);
    inputs.countAs(message);
    try {
      // Anybody can name a cipher that this runtime lacks.
      const decipher = this.#crypto.createDecipheriv(nameOf(this.#cipher), this.#key, inputs.nonce, OPTIONS);
      decipher.setAAD(inputs.additionalData, { plaintextLength: encrypted.length });
      decipher.setAuthTag(message.subarray(-TAG_BYTES));
      const payload = decipher.update(encrypted);
      // Only this checks the tag.
      decipher.final();
      return payload;
    } catch {
      return null;
    }
  }
}

/** Returns the beginning of the salt, if these bytes are a sealed message. It finds a known key faster than the whole header does. */
export function hintOf(bytes: Uint8Array): number {
  const at = bytes.indexOf(SPACE, WORD_LENGTH + 1) + 1 + FINGERPRINT_BYTES;
  return bytes[at]! << 16 | bytes[at + 1]! << 8 | bytes[at + 2]!;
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
  };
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

function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

function fromHex(text: string): Uint8Array {
  return Uint8Array.from(text.match(/../g) ?? [], (digits) => parseInt(digits, 16));
}
