// Reads and writes the file that holds the cluster's shared secrets.
import { toHex } from "../platform/bytes.ts";
import { ConfigurationError, ignoreErrors, isNamed, osCode, osReason } from "../platform/errors.ts";
import { type Platform, platform } from "../platform/platform.ts";
import { quoted } from "../platform/shell.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The shortest allowed secret, in bytes without surrounding white space. 32 hexadecimal digits are 128 bits. */
export const MIN_SECRET_BYTES = 32;
export const MAX_SECRET_BYTES = 4096;

/** The default name of a new secret file. */
export const SECRET_FILE = "paxos.secret";

export type SecretFiles = Pick<Platform, "readFileSync" | "statSync">;

/** The header of a key ring file, which has one secret per line. Any other file is a single secret. */
const KEY_RING_HEADER = "paxos-secrets";
/** A key ring line that allows unauthenticated messages while a cluster's first secret is rolled out. */
export const NONE = "none";
/** A key ring line that rejects signed but unencrypted messages. */
const ENCRYPTED_ONLY = "sealed-only";
const MAX_SECRETS = 8;
/** Prefix of a base64-encoded secret, used for binary or multi-line ones. */
const BASE64 = "base64:";

export interface Secrets {
  /** The first (primary) secret encrypts; all of them decrypt. `null` stands for unprotected messages. */
  readonly ring: readonly (Uint8Array | null)[];
  /** Whether signed but unencrypted messages are accepted. */
  readonly allowsSigned: boolean;
}

/** Starts the name of a client. It is not valid in node names, so the two never collide. */
const CLIENT_PREFIX = "@";

export function randomClientName(): string {
  return `${CLIENT_PREFIX}${crypto.randomUUID()}`;
}

export function isClientName(sender: string): boolean {
  return sender.startsWith(CLIENT_PREFIX);
}

/** Returns a new secret of 256 random bits, as the text of its file. */
export function newSecret(): string {
  return `${toHex(crypto.getRandomValues(new Uint8Array(32)))}\n`;
}

/**
 * Describes usable secrets that are probably mistakes. Refusing or normalizing them would lock out a running cluster.
 */
export function secretWarnings(path: string | undefined, files: SecretFiles = platform): string[] {
  if (path === undefined) return [];
  // Whoever loads the file reports why it is unusable.
  const ring = ignoreErrors(() => readSecrets(path, files).ring) ?? [];
  const problems = ring.flatMap((secret) => secret && problemOf(secret) || []);
  return [...new Set(problems)].map((problem) => `a secret in ${path} ${problem}`);
}

function problemOf(secret: Uint8Array): string | null {
  const text = Array.from(secret, (byte) => String.fromCharCode(byte)).join("");
  const isUtf16 = text.split("\0").length > text.length / 3;
  if (isUtf16 || text.startsWith("\xef\xbb\xbf")) {
    const encoding = isUtf16 ? "is in UTF-16" : "begins with a byte-order mark";
    return `${encoding}, so it differs from the same text in plain UTF-8: ` +
      "copy the file byte for byte to all hosts";
  }
  const isWeak = new Set(secret).size < 6 || /^(.{1,15})\1+.{0,8}$/s.test(text);
  return isWeak ? "is repetitive and easy to guess: rotate it, beginning with: paxos secret add" : null;
}

function parseSingleSecret(content: Uint8Array, path: string): Uint8Array<ArrayBuffer> {
  if (content.length > MAX_SECRET_BYTES) refuse(path, sizeAdvice(path));
  const secret = trim(content);
  return secret.length >= MIN_SECRET_BYTES ? secret : refuse(path, `it holds ${tooShort(secret, path)}`);
}

/** Returns the credential that a path such as `$PAXOS_SECRET` stands for; `undefined` for the path of a file. */
export function variableAt(path: string): string | undefined {
  return /^\$PAXOS_\w+$/.test(path) ? platform.env(path.slice(1)) : undefined;
}

/** Reads a file with one secret or several. Throws a `ConfigurationError` if it cannot be used. */
export function readSecrets(path: string, files: SecretFiles = platform, os: string = platform.os): Secrets {
  const value = variableAt(path);
  // Read only once, because the file may be replaced at any time. The factor 2 allows for base64.
  const content = value !== undefined
    ? encoder.encode(value)
    : readPrivateFile(path, files, os, 2 * MAX_SECRETS * MAX_SECRET_BYTES);
  const text = decoder.decode(content);
  const [first, ...lines] = text.split("\n").map((line) => line.trim()).filter((line) => line !== "");
  if (first !== KEY_RING_HEADER) return { ring: [parseSingleSecret(content, path)], allowsSigned: true };
  const secrets = lines.filter((line) => line !== ENCRYPTED_ONLY);
  if (secrets.every((line) => line === NONE)) refuse(path, `no secret follows the line ${KEY_RING_HEADER}`);
  if (secrets.length > MAX_SECRETS) refuse(path, `it holds ${secrets.length} secrets, but the limit is ${MAX_SECRETS}`);
  if (new Set(secrets).size < secrets.length) refuse(path, "it holds the same secret twice: keep one of them");
  // A long comment would otherwise be accepted as a guessable secret.
  if (secrets.some((line) => /^#.*\s/.test(line))) {
    refuse(path, "it has a comment, and each line is a secret: remove it");
  }
  const ring = secrets.map((line) => {
    if (line === NONE) return null;
    const secret = line.startsWith(BASE64) ? fromBase64(line.slice(BASE64.length), path) : encoder.encode(line);
    return secret.length >= MIN_SECRET_BYTES
      ? secret
      : refuse(path, `one of its secrets has ${tooShort(secret, path)}`);
  });
  return { ring, allowsSigned: secrets.length === lines.length };
}

/** Serializes a secret file. Prefers the single-secret format, which scripts can read. */
export function encodeSecrets({ ring, allowsSigned }: Secrets): Uint8Array {
  const lines = ring.map((secret) => {
    if (secret === null) return NONE;
    const text = String.fromCharCode(...secret);
    return /^[!-~]+$/.test(text) && !text.startsWith(BASE64) ? text : `${BASE64}${btoa(text)}`;
  });
  const isSingle = allowsSigned && lines.length === 1 && !lines[0]!.startsWith(BASE64);
  const all = isSingle ? lines : [KEY_RING_HEADER, ...lines, ...allowsSigned ? [] : [ENCRYPTED_ONLY]];
  return encoder.encode(`${all.join("\n")}\n`);
}

function fromBase64(text: string, path: string): Uint8Array {
  try {
    return Uint8Array.from(atob(text), (char) => char.charCodeAt(0));
  } catch (error) {
    return refuse(path, `what follows "${BASE64}" is not base64: copy the file from another node`, error);
  }
}

function sizeAdvice(path: string): string {
  return `a secret is a file of at most ${MAX_SECRET_BYTES} bytes; make one with: ${generatorFor(path)}`;
}

/** Returns the content of a file that only its owner can read. */
function readPrivateFile(
  path: string,
  files: SecretFiles = platform,
  os: string = platform.os,
  maxBytes: number = MAX_SECRET_BYTES,
): Uint8Array {
  try {
    const info = files.statSync(path);
    const problem = !info.isFile || info.size > maxBytes
      ? sizeAdvice(path)
      : privacyProblem(path, info, "pretend to be a node", os);
    return problem === null ? files.readFileSync(path) : refuse(path, problem);
  } catch (error) {
    if (error instanceof ConfigurationError || isNamed(error, "NotCapable")) throw error;
    const advice = osCode(error) === "EACCES"
      ? "run this as the owner of the file, or as root"
      : `copy it from another node, or make one for all of them with: ${generatorFor(path)}`;
    return refuse(path, `${osReason(error)}; ${advice}`, error);
  }
}

/** The groups that every account may be in: `staff` on macOS and `users` on Linux. */
const PUBLIC_GROUPS = [20, 100];

/** Says why a file is not private, and what to do; `null` if it is. `risk` is what a reader could do. */
export function privacyProblem(
  path: string,
  { mode, uid, gid }: ReturnType<SecretFiles["statSync"]>,
  risk: string,
  os: string = platform.os,
): string | null {
  // Windows has no POSIX mode bits.
  if (os === "windows" || mode === null) return null;
  // Root hands a service a read-only file through its group: Kubernetes with fsGroup, and systemd's LoadCredential=
  // with an ACL, whose mask shows as the group's read bit.
  const isMounted = uid === 0 && !(mode & 0o200) && !PUBLIC_GROUPS.includes(gid ?? 0);
  if ((mode & (isMounted ? 0o037 : 0o077)) === 0) return null;
  const bits = (mode & 0o777).toString(8).padStart(4, "0");
  const inPod = uid === 0 ? " (in Kubernetes, use defaultMode 0400 and an fsGroup of its own)" : "";
  return `other users can read it (mode ${bits}), and could ${risk}; run: chmod 600 ${quoted(path)}${inPod}`;
}

function refuse(path: string, why: string, cause?: unknown): never {
  const where = variableAt(path) === undefined ? `file ${path}` : `in ${path}`;
  throw new ConfigurationError(`Cannot use the secret ${where}: ${why}.`, { cause });
}

/** Returns the command that makes a secret. `init` also writes a paxos.json, which would hide the variables. */
function generatorFor(path: string): string {
  return variableAt(path) === undefined ? "paxos init --secret" : "openssl rand -hex 32";
}

function tooShort(secret: Uint8Array, path: string): string {
  return `${secret.length} bytes, and anybody who guesses it could pretend to be a node; ` +
    `use at least ${MIN_SECRET_BYTES} random bytes, or make it with: ${generatorFor(path)}`;
}

function trim(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const isText = (byte: number): boolean => byte > 0x20;
  const start = bytes.findIndex(isText);
  const end = bytes.findLastIndex(isText) + 1;
  return start < 0 ? new Uint8Array() : bytes.slice(start, end) as Uint8Array<ArrayBuffer>;
}
