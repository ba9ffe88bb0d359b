import { NONE, type Secrets } from "./secret.ts";
import { MIN_RELOAD_INTERVAL_MS, SecretFile } from "./secret_file.ts";
import {
  type Cipher,
  CIPHERS,
  type Crypto,
  decodeEncryptedHeader,
  DecryptionKey,
  EncryptionKey,
  fingerprintOf,
  hintOf,
  MAX_CACHED_KEYS,
} from "./encrypted.ts";
import { decodeSigned, encodeSigned, type SignedMessage, TAG_DIGITS, unwrap } from "./signed.ts";

/**
 * A message's format and secret fingerprint, such as `chacha-3f2a9c01`. A response uses the protection of its request,
 * because the client may support no other.
 */
export type Protection = string;

/** Neither encrypted nor signed. */
export const PLAIN: Protection = "plain";
const SIGNED = "signed";

/** Returns whether the protection is a signature without encryption. */
export function isSigned(protection: Protection): boolean {
  return protection.startsWith(SIGNED);
}

/** Returns the secret's fingerprint, or `NONE` for `PLAIN`. */
export function fingerprintIn(protection: Protection): string {
  return protection === PLAIN ? NONE : protection.slice(protection.indexOf("-") + 1);
}

/** The result of checking a message: its sender and content, or why it was refused. */
export type Opened = {
  /** The authenticated sender; `null` for an unprotected message. */
  readonly sender: string | null;
  readonly payload: Uint8Array;
  readonly protection: Protection;
} | Refused;

/** Why a message was refused. */
export interface Refused {
  /** The reason. It contains no untrusted data. */
  readonly refused: Refusal;
  /** The claimed sender, if the message names one. */
  readonly sender: string | null;
  /** The claimed secret's fingerprint, if the message has one. */
  readonly fingerprint: string | null;
}

/** These strings appear in metric labels and are matched by clients. */
export type Refusal =
  | "no tag of the secret"
  | "a wrong tag of the secret"
  | "another secret"
  | "an old secret"
  | "only a signature"
  | "this node's own name"
  | "a malformed question";

const MAX_RETIRED = 64;
/** First byte of an encrypted message in base64, which TCP needs because ciphertext may contain newlines. */
const LINE_START = "Y".charCodeAt(0);

interface KnownKey {
  readonly sender: string;
  readonly protection: Protection;
  readonly key: DecryptionKey;
}

interface Libraries {
  readonly crypto: Crypto;
  readonly Buffer: typeof import("node:buffer").Buffer;
}

/** Encrypts, signs, decrypts and verifies the messages of one node or client. */
export class MessageSecurity {
  /** The file from which secrets are reloaded, if any. */
  readonly file: SecretFile | null;
  readonly #libraries: Libraries;
  readonly #cipher: Cipher;
  /** Secrets by fingerprint, primary first. */
  #secrets: ReadonlyMap<string, Uint8Array> = new Map();
  #fingerprints: readonly string[] = [];
  /** Fingerprints of retired secrets, newest first. */
  #retired: readonly string[] = [];
  #allowsSigned = false;
  #protection: Protection = PLAIN;
  #encryptionKeys = new Map<Protection, EncryptionKey>();
  /** Keyed by `hintOf`. */
  #decryptionKeys = new Map<number, KnownKey>();
  readonly #expected: Uint8Array<ArrayBuffer> = new Uint8Array(TAG_DIGITS);
  readonly #encoder: TextEncoder = new TextEncoder();

  private constructor(readonly name: string, secrets: Secrets | SecretFile, libraries: Libraries) {
    this.#libraries = libraries;
    this.#cipher = libraries.crypto.getCiphers().includes(CIPHERS.chacha) ? "chacha" : "aesgcm";
    this.file = secrets instanceof SecretFile ? secrets : null;
    this.use(secrets instanceof SecretFile ? secrets.secrets : secrets);
  }

  /** Imports `node:crypto` lazily, because most clusters run on one host without a secret. */
  static async create(name: string, secrets: SecretFile | Secrets | Uint8Array): Promise<MessageSecurity> {
    const [crypto, { Buffer }] = await Promise.all([import("node:crypto"), import("node:buffer")]);
    const all = secrets instanceof Uint8Array ? { ring: [secrets], allowsSigned: true } : secrets;
    return new MessageSecurity(name, all, { crypto, Buffer });
  }

  /** Replaces the secrets. */
  use({ ring, allowsSigned }: Secrets): void {
    const fingerprints = ring.map((secret) => secret === null ? NONE : fingerprintOf(this.#libraries.crypto, secret));
    const earlier = [...this.#fingerprints, ...this.#retired];
    this.#retired = earlier.filter((one) => !fingerprints.includes(one)).slice(0, MAX_RETIRED);
    this.#fingerprints = fingerprints;
    this.#secrets = new Map(ring.flatMap((secret, at) => secret === null ? [] : [[fingerprints[at]!, secret]]));
    this.#allowsSigned = allowsSigned;
    this.#protection = ring[0] === null ? PLAIN : `${this.#cipher}-${fingerprints[0]}`;
    // New keys get new salts, so restarting their counters reuses no nonce.
    this.#encryptionKeys.clear();
    this.#decryptionKeys.clear();
  }

  /** Reloads the secret file unless it was read within `maxAgeMs`. Returns whether the secrets changed. */
  refresh(maxAgeMs: number): boolean {
    if (!this.file?.reload(maxAgeMs)) return false;
    this.use(this.file.secrets);
    return true;
  }

  /** Fingerprints of the accepted secrets, primary first. `NONE` stands for unprotected messages. */
  get fingerprints(): readonly string[] {
    return this.#fingerprints;
  }

  /** Whether unauthenticated messages are accepted. */
  get isOpen(): boolean {
    return this.#fingerprints.includes(NONE);
  }

  /** Whether signed but unencrypted messages are accepted. */
  get allowsSigned(): boolean {
    return this.#allowsSigned;
  }

  /** The default protection of outgoing messages. */
  get protection(): Protection {
    return this.#protection;
  }

  allows(protection: Protection): boolean {
    return this.#fingerprints.includes(fingerprintIn(protection)) && (this.#allowsSigned || !isSigned(protection));
  }

  /** Protects a message for the receiver. Returns `null` if the requested protection is no longer allowed. */
  seal(receiver: string, payload: Uint8Array, protection: Protection = this.protection): Uint8Array | null {
    const known = this.#encryptionKeys.get(protection);
    if (known !== undefined) return known.encrypt(receiver, payload);
    if (!this.allows(protection)) return null;
    if (protection === PLAIN) return payload;
    const [form, fingerprint] = protection.split("-") as [string, string];
    if (form === SIGNED) return this.#sign(receiver, payload, fingerprint);
    const key = new EncryptionKey(this.#libraries.crypto, form as Cipher, this.name, this.#secrets.get(fingerprint)!);
    this.#encryptionKeys.set(protection, key);
    return key.encrypt(receiver, payload);
  }

  /** Encodes a message without newlines, for TCP. */
  toLine(message: Uint8Array): Uint8Array {
    return decodeEncryptedHeader(message) === null ? message : this.#encoder.encode(this.#toBase64(message));
  }

  /** Authenticates and decrypts a message. The payload may be a view of `bytes`. */
  open(bytes: Uint8Array): Opened {
    const opened = this.#open(bytes);
    // The sender may have reloaded a rotated secret file before this process did.
    return "refused" in opened && this.refresh(MIN_RELOAD_INTERVAL_MS) ? this.#open(bytes) : opened;
  }

  #open(bytes: Uint8Array): Opened {
    const opened = this.#decrypt(bytes[0] === LINE_START ? this.#fromBase64(bytes) : bytes);
    if (opened !== null) return opened;
    const signed = decodeSigned(bytes);
    if (signed !== null) return this.#verifySigned(signed);
    return this.isOpen
      ? { sender: null, payload: bytes, protection: PLAIN }
      : { refused: "no tag of the secret", sender: null, fingerprint: null };
  }

  /** Returns `null` if the message is not in the encrypted format. */
  #decrypt(bytes: Uint8Array): Opened | null {
    const known = this.#decryptionKeys.get(hintOf(bytes));
    if (!known?.key.matches(bytes)) return this.#decryptWithNewKey(bytes);
    const { sender, protection, key } = known;
    const payload = key.decrypt(bytes);
    if (payload !== null) return { sender, payload, protection };
    return { refused: "a wrong tag of the secret", sender, fingerprint: fingerprintIn(protection) };
  }

  #decryptWithNewKey(bytes: Uint8Array): Opened | null {
    const message = decodeEncryptedHeader(bytes);
    if (message === null) return null;
    const { cipher, sender, fingerprint } = message;
    const refuse = (refused: Refusal): Refused => ({ refused, sender, fingerprint });
    const secret = this.#secrets.get(fingerprint);
    if (secret === undefined) return refuse(this.#retired.includes(fingerprint) ? "an old secret" : "another secret");
    // Detects a message reflected back to its sender.
    if (sender === this.name) return refuse("this node's own name");
    const protection = `${cipher}-${fingerprint}`;
    const key = new DecryptionKey(this.#libraries.crypto, message, secret, this.name);
    const payload = key.decrypt(bytes);
    if (payload === null) return refuse("a wrong tag of the secret");
    if (this.#decryptionKeys.size >= MAX_CACHED_KEYS) this.#decryptionKeys.clear();
    this.#decryptionKeys.set(hintOf(bytes), { sender, protection, key });
    return { sender, payload, protection };
  }

  #verifySigned({ sender, tag, payload }: SignedMessage): Opened {
    const refuse = (refused: Refusal): Refused => ({ refused, sender, fingerprint: null });
    if (sender === this.name) return refuse("this node's own name");
    // The message inside is authenticated by itself, so the outer signature does not matter.
    const wrapped = unwrap(payload);
    if (wrapped !== null) return this.#decrypt(this.#fromBase64(wrapped)) ?? refuse("a malformed question");
    for (const [fingerprint, secret] of this.#secrets) {
      this.#encoder.encodeInto(this.#tagOf(secret, sender, this.name, payload), this.#expected);
      if (!this.#libraries.crypto.timingSafeEqual(tag, this.#expected)) continue;
      if (!this.#allowsSigned) return refuse("only a signature");
      return { sender, payload, protection: `${SIGNED}-${fingerprint}` };
    }
    return refuse("a wrong tag of the secret");
  }

  #sign(receiver: string, payload: Uint8Array, fingerprint: string): Uint8Array {
    return encodeSigned(this.name, this.#tagOf(this.#secrets.get(fingerprint)!, this.name, receiver, payload), payload);
  }

  /** The HMAC-SHA256 of sender, receiver and content, cut to 128 bits (RFC 2104, section 5). */
  #tagOf(secret: Uint8Array, sender: string, receiver: string, payload: Uint8Array): string {
    // Names contain no spaces, so the text is unambiguous.
    return this.#libraries.crypto.createHmac("sha256", secret).update(`${sender} ${receiver} `).update(payload)
      .digest("hex").slice(0, TAG_DIGITS);
  }

  #toBase64({ buffer, byteOffset, length }: Uint8Array): string {
    return this.#libraries.Buffer.from(buffer, byteOffset, length).toString("base64");
  }

  #fromBase64({ buffer, byteOffset, length }: Uint8Array): Uint8Array {
    const { Buffer } = this.#libraries;
    return Buffer.from(Buffer.from(buffer, byteOffset, length).toString("latin1"), "base64");
  }
}
