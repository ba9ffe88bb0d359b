// The encrypted message format (AEAD), as specified in `protocol.md`.
import { allocate, toHex } from "../platform/bytes.ts";
import { MAX_SENDER_BYTES } from "./signed.ts";

export type Crypto = typeof import("node:crypto");

/** The ciphers, by message prefix. Bun lacks ChaCha20-Poly1305. */
export const CIPHERS = { chacha: "chacha20-poly1305", aesgcm: "aes-256-gcm" } as const;

export type Cipher = keyof typeof CIPHERS;

/** Size limit of the per-sender and per-receiver caches. Only authenticated parties get an entry. */
export const MAX_CACHED_KEYS = 8192;

const FINGERPRINT_BYTES = 4;
const KEY_BYTES = 32;
const SALT_BYTES = 16;
const NONCE_BYTES = 12;
const COUNTER_BYTES = 8;
const TAG_BYTES = 16;
/** Length of the header fields that follow the sender's name. */
const FIXED_BYTES = FINGERPRINT_BYTES + SALT_BYTES + COUNTER_BYTES;
const PREFIX_LENGTH = 6;
const SPACE = 0x20;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The parsed, not yet authenticated header of an encrypted message. */
interface EncryptedHeader {
  readonly cipher: Cipher;
  /** The claimed sender. */
  readonly sender: string;
  readonly fingerprint: string;
  readonly salt: Uint8Array;
  /** All bytes before the ciphertext. */
  readonly header: Uint8Array;
}

/** HKDF-SHA256 (RFC 5869). */
function derive(crypto: Crypto, secret: Uint8Array, salt: Uint8Array, purpose: string, length: number): Uint8Array {
  return new Uint8Array(crypto.hkdfSync("sha256", secret, salt, purpose, length));
}

/** Returns a short public identifier for a secret. */
export function fingerprintOf(crypto: Crypto, secret: Uint8Array): string {
  return toHex(derive(crypto, secret, new Uint8Array(), "paxos fingerprint", FINGERPRINT_BYTES));
}

function deriveKey(crypto: Crypto, cipher: Cipher, secret: Uint8Array, salt: Uint8Array): Uint8Array {
  return derive(crypto, secret, salt, `paxos ${cipher}`, KEY_BYTES);
}

/** Reusable nonce and additional data for one sender and receiver. Only the counter changes between messages. */
class AeadInputs {
  /** The header followed by the receiver's name, so that a reflected or redirected message fails authentication. */
  readonly additionalData: Uint8Array;
  readonly nonce: Uint8Array = new Uint8Array(NONCE_BYTES);
  readonly headerBytes: number;

  constructor(header: Uint8Array, receiver: string) {
    this.headerBytes = header.length;
    this.additionalData = Uint8Array.of(...header, ...encoder.encode(receiver));
  }

  /** Copies the counter from the end of a message's header. */
  loadCounter(message: Uint8Array): void {
    const { additionalData, nonce, headerBytes } = this;
    for (let back = 1; back <= COUNTER_BYTES; back++) {
      nonce[NONCE_BYTES - back] = additionalData[headerBytes - back] = message[headerBytes - back]!;
    }
  }
}

/** Encrypts with a key derived from a random salt. No other sender has that key, so a counter is a safe nonce. */
export class EncryptionKey {
  readonly #key: Uint8Array;
  /** The header of the next message. */
  readonly #header: Uint8Array;
  readonly #inputs = new Map<string, AeadInputs>();

  /** Only tests pass `salt`. */
  constructor(
    private readonly crypto: Crypto,
    private readonly cipher: Cipher,
    sender: string,
    secret: Uint8Array,
    salt: Uint8Array = crypto.randomBytes(SALT_BYTES),
  ) {
    this.#key = deriveKey(crypto, cipher, secret, salt);
    const start = encoder.encode(`${cipher} ${sender} `);
    this.#header = new Uint8Array(start.length + FIXED_BYTES);
    this.#header.set(start);
    this.#header.set(fromHex(fingerprintOf(crypto, secret)), start.length);
    this.#header.set(salt, start.length + FINGERPRINT_BYTES);
  }

  encrypt(receiver: string, payload: Uint8Array): Uint8Array<ArrayBuffer> {
    const header = this.#header;
    const bytes = allocate(header.length + payload.length + TAG_BYTES);
    bytes.set(header);
    // Increment the big-endian counter.
    for (let at = header.length - 1; ++header[at]! > 0xff;) at--;
    const inputs = this.#inputsFor(receiver);
    inputs.loadCounter(bytes);
    const cipher = this.crypto.createCipheriv(nameOf(this.cipher), this.#key, inputs.nonce, OPTIONS);
    cipher.setAAD(inputs.additionalData, { plaintextLength: payload.length });
    bytes.set(cipher.update(payload), header.length);
    cipher.final();
    bytes.set(cipher.getAuthTag(), header.length + payload.length);
    return bytes;
  }

  #inputsFor(receiver: string): AeadInputs {
    let inputs = this.#inputs.get(receiver);
    if (inputs !== undefined) return inputs;
    if (this.#inputs.size >= MAX_CACHED_KEYS) this.#inputs.clear();
    this.#inputs.set(receiver, inputs = new AeadInputs(this.#header, receiver));
    return inputs;
  }
}

/** Decrypts the messages of one sender and salt. */
export class DecryptionKey {
  readonly #crypto: Crypto;
  readonly #cipher: Cipher;
  readonly #key: Uint8Array;
  readonly #inputs: AeadInputs;

  constructor(crypto: Crypto, { cipher, salt, header }: EncryptedHeader, secret: Uint8Array, receiver: string) {
    this.#crypto = crypto;
    this.#cipher = cipher;
    this.#key = deriveKey(crypto, cipher, secret, salt);
    this.#inputs = new AeadInputs(header, receiver);
  }

  /** Returns whether the message's header matches this key's, ignoring the counter. */
  matches(message: Uint8Array): boolean {
    const { additionalData, headerBytes } = this.#inputs;
    for (let at = 0; at < headerBytes - COUNTER_BYTES; at++) if (message[at] !== additionalData[at]) return false;
    return message.length >= headerBytes + TAG_BYTES;
  }

  /** Decrypts a message whose header matches. Returns `null` if it was modified or is for another receiver. */
  decrypt(message: Uint8Array): Uint8Array | null {
    const inputs = this.#inputs;
    const encrypted = message.subarray(inputs.headerBytes, -TAG_BYTES);
    inputs.loadCounter(message);
    try {
      // Throws if the sender chose a cipher that this runtime lacks.
      const decipher = this.#crypto.createDecipheriv(nameOf(this.#cipher), this.#key, inputs.nonce, OPTIONS);
      decipher.setAAD(inputs.additionalData, { plaintextLength: encrypted.length });
      decipher.setAuthTag(message.subarray(-TAG_BYTES));
      const payload = decipher.update(encrypted);
      // Verifies the authentication tag.
      decipher.final();
      return payload;
    } catch {
      return null;
    }
  }
}

/** Returns the first three salt bytes of an encrypted message, a cheaper cache key than the whole header. */
export function hintOf(bytes: Uint8Array): number {
  const at = bytes.indexOf(SPACE, PREFIX_LENGTH + 1) + 1 + FINGERPRINT_BYTES;
  return bytes[at]! << 16 | bytes[at + 1]! << 8 | bytes[at + 2]!;
}

/** Parses the header without copying. Returns `null` if the message is not in the encrypted format. */
export function decodeEncryptedHeader(bytes: Uint8Array): EncryptedHeader | null {
  const cipher = cipherOf(bytes);
  if (cipher === null || bytes[PREFIX_LENGTH] !== SPACE) return null;
  const start = PREFIX_LENGTH + 1;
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

/** The cast selects one `node:crypto` overload; both ciphers have the same methods. */
function nameOf(cipher: Cipher): "chacha20-poly1305" {
  return CIPHERS[cipher] as "chacha20-poly1305";
}

function cipherOf(bytes: Uint8Array): Cipher | null {
  for (const [prefix, cipher] of PREFIXES) if (prefix.every((byte, at) => byte === bytes[at])) return cipher;
  return null;
}

const PREFIXES = (Object.keys(CIPHERS) as Cipher[]).map((cipher) => [encoder.encode(cipher), cipher] as const);

function fromHex(text: string): Uint8Array {
  return Uint8Array.from(text.match(/../g) ?? [], (digits) => parseInt(digits, 16));
}
