// Protects messages with the shared secrets, and opens them.
import { NONE, type Secrets } from "./secret.ts";
import { SecretFile, URGENT_LOOK_MS } from "./secret_file.ts";
import {
  type Cipher,
  CIPHERS,
  type Crypto,
  decodeSealed,
  fingerprintOf,
  hintOf,
  MAX_KEYS,
  OpeningKey,
  SealingKey,
} from "./encrypted.ts";
import { decodeSigned, encodeSigned, type SignedMessage, TAG_DIGITS } from "./signed.ts";

/**
 * How a message is protected: its form and the fingerprint of the secret, such as `chacha-3f2a9c01`. An answer is protected in the same
 * way, because the other side may know no other.
 */
export type Protection = string;

/** A message that nothing protects. */
export const PLAIN: Protection = "plain";
const SIGNED = "signed";

/** Returns whether such a message is only signed. */
export function isSigned(manner: Protection): boolean {
  return manner.startsWith(SIGNED);
}

/** Returns the fingerprint of the secret of such a message; `NONE` if it has none. */
export function fingerprintIn(manner: Protection): string {
  return manner === PLAIN ? NONE : manner.slice(manner.indexOf("-") + 1);
}

/** The result of checking a message: its sender and content, or why it was refused. */
export type Opened = {
  /** Who has sent it; `null` if nothing proves that. */
  readonly sender: string | null;
  readonly payload: Uint8Array;
  readonly manner: Protection;
} | Refused;

/** Why a message was refused. */
export interface Refused {
  /** The reason. It contains no data from outside. */
  readonly refused: Refusal;
  /** Who claims to have sent it; `null` if it does not say. */
  readonly sender: string | null;
  /** The fingerprint of its secret; `null` if it does not say. */
  readonly fingerprint: string | null;
}

/** The reasons for which a message is refused. */
export type Refusal =
  | "no tag of the secret"
  | "a wrong tag of the secret"
  | "another secret"
  | "an old secret"
  | "only a signature"
  | "this node's own name"
  | "a malformed question";

/** How many fingerprints of former secrets to remember. */
const MAX_FORMER = 64;
/** How a message in base64 begins. Connections carry lines, and sealed bytes may contain a newline. */
const LINE_START = "Y".charCodeAt(0);
/** How a sealed message begins that a node of the first release refuses. */
const QUESTION_START = new TextEncoder().encode('{"sealed":"');

interface KnownKey {
  readonly sender: string;
  readonly manner: Protection;
  readonly key: OpeningKey;
}

interface Libraries {
  readonly crypto: Crypto;
  readonly Buffer: typeof import("node:buffer").Buffer;
}

/** Seals, signs and opens messages for one name. */
export class MessageSecurity {
  /** The name under which it sends. */
  readonly name: string;
  /** The file that it follows, if there is one. */
  readonly file: SecretFile | null;
  readonly #libraries: Libraries;
  readonly #cipher: Cipher;
  /** The secrets by fingerprint. The first one seals. */
  #secrets: ReadonlyMap<string, Uint8Array> = new Map();
  #fingerprints: readonly string[] = [];
  /** The fingerprints of the secrets that it has given up, the latest first. */
  #former: readonly string[] = [];
  #allowsSigned = false;
  #manner: Protection = PLAIN;
  /** The keys with which it seals. */
  #own = new Map<Protection, SealingKey>();
  /** The keys of others, by their hints. */
  #known = new Map<number, KnownKey>();
  readonly #expected: Uint8Array<ArrayBuffer> = new Uint8Array(TAG_DIGITS);
  readonly #encoder: TextEncoder = new TextEncoder();

  private constructor(name: string, secrets: Secrets | SecretFile, libraries: Libraries) {
    this.name = name;
    this.#libraries = libraries;
    this.#cipher = libraries.crypto.getCiphers().includes(CIPHERS.chacha) ? "chacha" : "aesgcm";
    this.file = secrets instanceof SecretFile ? secrets : null;
    this.use(secrets instanceof SecretFile ? secrets.secrets : secrets);
  }

  /** Creates a seal for this name. The library is loaded only when needed, because most clusters run on one machine without a secret. */
  static async create(name: string, secrets: SecretFile | Secrets | Uint8Array): Promise<MessageSecurity> {
    const [crypto, { Buffer }] = await Promise.all([import("node:crypto"), import("node:buffer")]);
    const all = secrets instanceof Uint8Array ? { ring: [secrets], allowsSigned: true } : secrets;
    return new MessageSecurity(name, all, { crypto, Buffer });
  }

  /** Goes on with other secrets. */
  use({ ring, allowsSigned }: Secrets): void {
    const fingerprints = ring.map((secret) => secret === null ? NONE : fingerprintOf(this.#libraries.crypto, secret));
    this.#former = [...this.#fingerprints, ...this.#former].filter((one) => !fingerprints.includes(one)).slice(
      0,
      MAX_FORMER,
    );
    this.#fingerprints = fingerprints;
    this.#secrets = new Map(ring.flatMap((secret, at) => secret === null ? [] : [[fingerprints[at]!, secret]]));
    this.#allowsSigned = allowsSigned;
    this.#manner = ring[0] === null ? PLAIN : `${this.#cipher}-${fingerprints[0]}`;
    // The next keys have new salts, so their counters may begin again.
    this.#own.clear();
    this.#known.clear();
  }

  /** Goes on with what its file says, unless it has looked within `maxAgeMs`. Returns whether that has changed. */
  refresh(maxAgeMs: number): boolean {
    if (!this.file?.look(maxAgeMs)) return false;
    this.use(this.file.secrets);
    return true;
  }

  /** The fingerprints of its secrets, with `NONE` for messages without one. The first one seals. */
  get fingerprints(): readonly string[] {
    return this.#fingerprints;
  }

  /** Whether messages without a secret count too. */
  get isOpen(): boolean {
    return this.#fingerprints.includes(NONE);
  }

  /** Whether messages that are only signed count too. */
  get allowsSigned(): boolean {
    return this.#allowsSigned;
  }

  /** How it protects messages by itself. */
  get manner(): Protection {
    return this.#manner;
  }

  /** The same for a node of the first release. */
  get signedManner(): Protection {
    return this.#manner === PLAIN ? PLAIN : `${SIGNED}-${this.#fingerprints[0]}`;
  }

  /** Returns whether its secrets allow such messages. */
  takes(manner: Protection): boolean {
    return this.#fingerprints.includes(fingerprintIn(manner)) && (this.#allowsSigned || !isSigned(manner));
  }

  /** Protects a message for the receiver. Returns `null` if the secret or the form has been given up. */
  seal(receiver: string, payload: Uint8Array, manner: Protection = this.manner): Uint8Array | null {
    const known = this.#own.get(manner);
    if (known !== undefined) return known.seal(receiver, payload);
    if (!this.takes(manner)) return null;
    if (manner === PLAIN) return payload;
    const [form, fingerprint] = manner.split("-") as [string, string];
    if (form === SIGNED) return this.#sign(receiver, payload, fingerprint);
    const key = new SealingKey(this.#libraries.crypto, form as Cipher, this.name, this.#secrets.get(fingerprint)!);
    this.#own.set(manner, key);
    return key.seal(receiver, payload);
  }

  /**
   * Wraps a sealed message, so that the answer tells what the receiver is: a node of the first release takes it for a request that makes no
   * sense, and refuses it.
   */
  ask(receiver: string, sealed: Uint8Array, requestId: string): Uint8Array {
    const text = `{"sealed":"${this.#toBase64(sealed)}","requests":[{"requestId":"${requestId}"}]}`;
    return this.#sign(receiver, this.#encoder.encode(text), this.#fingerprints[0]!);
  }

  /** Returns a message as one line of text, for a connection. */
  toLine(message: Uint8Array): Uint8Array {
    return decodeSealed(message) === null ? message : this.#encoder.encode(this.#toBase64(message));
  }

  /** Checks a message. The content may be a view of the same bytes. */
  open(bytes: Uint8Array): Opened {
    const opened = this.#open(bytes);
    // The sender may have been quicker to read a new file.
    return "refused" in opened && this.refresh(URGENT_LOOK_MS) ? this.#open(bytes) : opened;
  }

  #open(bytes: Uint8Array): Opened {
    const opened = this.#openSealed(bytes[0] === LINE_START ? this.#fromBase64(bytes) : bytes);
    if (opened !== null) return opened;
    const signed = decodeSigned(bytes);
    if (signed !== null) return this.#openSigned(signed);
    return this.isOpen
      ? { sender: null, payload: bytes, manner: PLAIN }
      : { refused: "no tag of the secret", sender: null, fingerprint: null };
  }

  /** Returns `null` if the message has another form. */
  #openSealed(bytes: Uint8Array): Opened | null {
    const known = this.#known.get(hintOf(bytes));
    if (!known?.key.fits(bytes)) return this.#openFirst(bytes);
    const { sender, manner, key } = known;
    const payload = key.open(bytes);
    if (payload !== null) return { sender, payload, manner };
    return { refused: "a wrong tag of the secret", sender, fingerprint: fingerprintIn(manner) };
  }

  #openFirst(bytes: Uint8Array): Opened | null {
    const message = decodeSealed(bytes);
    if (message === null) return null;
    const { cipher, sender, fingerprint } = message;
    const refuse = (refused: Refusal): Refused => ({ refused, sender, fingerprint });
    const secret = this.#secrets.get(fingerprint);
    if (secret === undefined) return refuse(this.#former.includes(fingerprint) ? "an old secret" : "another secret");
    // A message that was reflected to its sender is sealed for another receiver.
    if (sender === this.name) return refuse("this node's own name");
    const manner = `${cipher}-${fingerprint}`;
    const key = new OpeningKey(this.#libraries.crypto, message, secret, this.name);
    const payload = key.open(bytes);
    if (payload === null) return refuse("a wrong tag of the secret");
    if (this.#known.size >= MAX_KEYS) this.#known.clear();
    this.#known.set(hintOf(bytes), { sender, manner, key });
    return { sender, payload, manner };
  }

  #openSigned({ sender, tag, payload }: SignedMessage): Opened {
    const refuse = (refused: Refusal): Refused => ({ refused, sender, fingerprint: null });
    if (sender === this.name) return refuse("this node's own name");
    // The signature of a question is only for the first release. What it wraps has its own tag, and names its secret.
    if (QUESTION_START.every((byte, at) => byte === payload[at])) return this.#openQuestion(payload, refuse);
    for (const [fingerprint, secret] of this.#secrets) {
      this.#encoder.encodeInto(this.#tagOf(secret, sender, this.name, payload), this.#expected);
      if (!this.#libraries.crypto.timingSafeEqual(tag, this.#expected)) continue;
      if (!this.#allowsSigned) return refuse("only a signature");
      return { sender, payload, manner: `${SIGNED}-${fingerprint}` };
    }
    return refuse("a wrong tag of the secret");
  }

  /** Opens what `ask` has wrapped. It is never refused with an answer, which only the first release gives. */
  #openQuestion(payload: Uint8Array, refuse: (why: Refusal) => Refused): Opened {
    const start = QUESTION_START.length;
    const sealed = this.#fromBase64(payload.subarray(start, payload.indexOf(QUOTE, start)));
    return this.#openSealed(sealed) ?? refuse("a malformed question");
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

const QUOTE = '"'.charCodeAt(0);
