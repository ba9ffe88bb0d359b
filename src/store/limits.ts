// Size limits. An entry must fit in one message.
import type { Step } from "./steps.ts";

/** The largest datagram that a node sends, in bytes. */
export const MAX_DATAGRAM_BYTES = 60_000;

/** Flow control neither holds back an update of this size, nor limits an entry to less. */
export const SMALL_BYTES = 4000;

/** How fast a quorum on a local network receives and saves an update. */
export const USUAL_BYTES_PER_MS = 20_000;

/** Space reserved in a datagram for names, IDs and JSON keys. */
const ENVELOPE_BYTES = 1_000;

/** Base size of the session table: up to this many sessions are kept even when idle. */
export const MAX_SESSIONS = 512;

/** Base size of the session table as JSON. */
export const MAX_SESSION_BYTES = 20_000;

/** Maximum number of active sessions. */
export const MAX_ACTIVE_SESSIONS = 10_000;

/** Size of the session table, including cached results, at which updates are refused. */
export const MAX_ACTIVE_SESSION_BYTES = 750_000;

/** How far key lease renewals and revocations may exceed both limits of the session table, as a fraction. */
export const RENEWAL_RESERVE = 0.2;

/** The quota that a cluster starts with, and the limits of any other. */
export const DEFAULT_QUOTA_BYTES = 256_000_000;
export const MIN_QUOTA_BYTES = 1_000;
export const MAX_QUOTA_BYTES = 1_000_000_000;

/** Maximum number of keys. Each takes memory besides its text. */
export const MAX_KEYS = 2_000_000;

/**
 * The largest command as JSON, and the largest key with its value. It holds a value of 1 MB, as text or
 * in base64.
 */
export const MAX_UPDATE_BYTES = 2_000_000;

/** The largest transaction. It can write any stored key again, with flags and a condition, as `restore` does. */
const MAX_TRANSACTION_BYTES: number = MAX_UPDATE_BYTES + ENVELOPE_BYTES;

/** Maximum size of all key leases: 100,000 with 400 bytes each. They do not count towards the quota. */
export const MAX_LEASE_BYTES = 40_000_000;

/**
 * Maximum size of what one update or the end of one lease changes, because the changes of an instance travel in one
 * message.
 */
export const MAX_CHANGE_BYTES = 2_200_000;

/** Once the changes of an instance weigh this much, further updates and expiries wait for the next. */
export const FULL_INSTANCE_WEIGHT = 500_000;

/** The history of changes keeps at least this weight. */
const MIN_HISTORY_BYTES = 8_000_000;

/** Returns the weight that the history keeps for a store of this size. */
export function historyWeightOf(storeBytes: number): number {
  return Math.max(storeBytes / 4, MIN_HISTORY_BYTES);
}

/** Maximum number of prefix deletions in a transaction. */
export const MAX_PREFIX_DELETIONS = 128;

/** Space beyond the quota for keys with a lease and those of elections, so that a full store blocks no lock. */
export const LEASED_RESERVE_BYTES = 20_000;
/** The same beyond `MAX_KEYS`. */
export const RESERVED_KEYS = 200;

/** The part of that space for the commands of a machine that add no key. */
export const COMMAND_RESERVE_BYTES: number = LEASED_RESERVE_BYTES / 2;

/** Maximum weight of what one command or query of a machine reads and writes. It bounds the node's pause. */
export const MAX_CALL_WEIGHT = 10_000_000;

/** Maximum nesting of its argument. A deeper one could overflow the stack. */
export const MAX_ARGUMENT_DEPTH = 64;

/** Maximum size of the result of such a command. */
export const MAX_MACHINE_RESULT_BYTES = 100_000;

/** Maximum size of a timer's command with its argument. */
export const MAX_TIMER_BYTES = 10_000;

/** How long a client waits by default, and so the longest time for which a node waits for a peer's command. */
export const MAX_COMMAND_WAIT_MS = 5000;

/** The longest timeout of a request: a day. */
export const MAX_TIMEOUT_MS: number = 24 * 60 * 60 * 1000;

/** The longest lifetime or lock delay of a key lease: a year. */
export const MAX_LEASE_MS: number = 365 * 24 * 60 * 60 * 1000;

/** Maximum JSON size of a batch of updates, unless flow control lets it grow. A larger update gets its own entry. */
export const MAX_ENTRY_BYTES: number = MAX_DATAGRAM_BYTES - 10 * ENVELOPE_BYTES;

/**
 * How far a batch grows. The changes of two such entries fit in one slice of a transfer, so a lagging node gains on the
 * leader.
 */
export const MAX_GROWN_ENTRY_BYTES = 300_000;

/** The maximum length of a text that flow control sends in chunks, which is that of a line over TCP. */
export const MAX_STREAM_UNITS: number = 4 * 1024 * 1024;

/** Maximum size of the result that a session caches for retries. */
export const MAX_RESULT_BYTES = 1_000;

/** Maximum JSON size of the data of a `Refusal`, which a session caches too. */
export const MAX_REFUSAL_DATA_BYTES = 4_000;

/** Maximum size of that data in all sessions together. Beyond it, the oldest is dropped. */
export const MAX_CACHED_REFUSAL_BYTES = 250_000;

/** Maximum JSON size of a result in a response. It fits in a datagram, so UDP-only clients learn the outcome too. */
export const MAX_ANSWER_BYTES: number = MAX_DATAGRAM_BYTES - ENVELOPE_BYTES;

/** Returns the UTF-8 length of a string without encoding it. */
export function utf8Bytes(text: string): number {
  if (!/[\u0080-\uffff]/.test(text)) return text.length;
  let bytes = 0;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) bytes += 1;
    else if (unit < 0x800) bytes += 2;
    // Each half of a surrogate pair counts two bytes. JSON text has no lone surrogates, because `JSON.stringify`
    // escapes them.
    else if (unit >= 0xd800 && unit <= 0xdfff) bytes += 2;
    else bytes += 3;
  }
  return bytes;
}

export function jsonBytes(data: unknown): number {
  return utf8Bytes(JSON.stringify(data));
}

/** The longest text that logs and events show whole. */
export const MAX_LOGGED_LENGTH = 300_000;

export function excerptOf(value: string): string {
  return `${[...value.slice(0, 200)].slice(0, 100).join("")}...`;
}

/** Explains why a command or transaction of this size is too large; `null` if it is not. */
export function tooLarge(bytes: number, maxBytes: number = MAX_UPDATE_BYTES, isTransaction = false): string | null {
  if (bytes <= maxBytes) return null;
  const limit = `takes ${bytes} bytes as JSON, and ${maxBytes} is the limit`;
  return isTransaction
    ? `the transaction ${limit}: split it`
    : `the value ${limit}: propose a shorter one, or a pointer to it`;
}

/** Explains why the store cannot hold this key with this value; `null` if it can. */
export function itemTooLarge({ key, value }: { readonly key: string; readonly value: string }): string | null {
  // Skip measuring a value that must fit: JSON takes at most six bytes per character.
  if (value.length < MAX_UPDATE_BYTES / 8) return null;
  const bytes = jsonBytes(key) + jsonBytes(value);
  if (bytes <= MAX_UPDATE_BYTES) return null;
  return `writing the key ${key} takes ${bytes} bytes as JSON, and ${MAX_UPDATE_BYTES} is the limit`;
}

/**
 * Explains why the store cannot take a transaction of this size; `null` if it can. Splitting does not help a
 * single value.
 */
export function stepsTooLarge(steps: readonly Step[], bytes: number): string | null {
  if (bytes <= MAX_UPDATE_BYTES) return null;
  const [problem] = steps.flatMap((step) => step.op === "set" ? itemTooLarge(step) ?? [] : []);
  if (problem === undefined) return tooLarge(bytes, MAX_TRANSACTION_BYTES, true);
  return `${problem}: store a smaller value; a binary one may have about 1.4 MB`;
}

/** Maximum length of a key in UTF-16 units. */
export const MAX_KEY_UNITS = 1024;

/** Maximum length of the key of a `get`. It is higher, because a query encodes its name and argument there. */
export const MAX_QUERY_UNITS = 4000;
/** JSON needs up to this many bytes for a UTF-16 code unit. */
export const MAX_UNIT_BYTES = 6;
/** Maximum number of calls that a client sends as one request. */
export const MAX_BATCH_CALLS = 64;
/**
 * The limit on a batch of commands, and on its results, as JSON. Both must fit in a datagram between hosts, because a
 * client that finds TCP blocked could not tell which commands to send again. A node takes longer batches too.
 */
export const MAX_BATCH_BYTES = 820;

/** Explains why no node accepts a `get` of this key; `null` if they do. */
export function queryTooLong(key: string): string | null {
  if (key.length <= MAX_QUERY_UNITS) return null;
  return `the query takes ${key.length} characters as JSON, and ${MAX_QUERY_UNITS} is the limit: ` +
    "split its argument, or use a command";
}

/** Explains why this is no idempotency key; `null` if it is one. */
export function idempotencyKeyError(key: unknown): string | null {
  if (typeof key === "string" && /^[^\p{Cc}\p{Cs}]{1,255}$/u.test(key)) return null;
  return "the idempotency key is invalid: use 1 to 255 printable characters, such as a UUID";
}

/** On a cluster with a state machine, only commits and restores write the keys with this prefix. */
export const RESERVED_PREFIX = "_machine/";
/** The folder of the answers for idempotency keys. An answer is the row `TIME/TOKEN/KEY`. */
export const IDEMPOTENCY_PREFIX = `${RESERVED_PREFIX}.idempotency/`;

/** Starts the reserved lease IDs under which long results are kept. No client can name one. */
export const RESULT_MARK = "=";

/** A reserved key. Reading it returns all non-empty keys and their values as a JSON object, oldest first. */
export const ALL_VALUES = "*";

/** The key of the row that lists the ranges of unfinished restores. No client can write it, and reads leave it out. */
export const RESTORES_KEY: string = ALL_VALUES;

/** Explains why no value can be stored under this key; `null` if one can. */
export function keyError(key: string): string | null {
  if (key === ALL_VALUES) return 'the key "*" is reserved for reading all values: use another one';
  if (key.length <= MAX_KEY_UNITS) return null;
  return `the key has ${key.length} UTF-16 code units (an emoji takes two), and ${MAX_KEY_UNITS} is the limit: ` +
    "use a shorter one";
}
