// Size limits. Whatever belongs together must fit into one message. For the first release, that is one datagram.

/** The largest datagram that a node sends, in bytes. */
export const MAX_DATAGRAM_BYTES = 60_000;

/** The most that names, IDs and keys add to a datagram, in bytes. */
const ENVELOPE_BYTES = 1_000;

/** How many sessions to keep even if they are idle. */
export const MAX_SESSIONS = 512;

/** The largest table of such sessions in a snapshot, in bytes. */
export const MAX_SESSION_BYTES = 20_000;

/** How many sessions may be at work. Further ones are refused. */
export const MAX_SESSIONS_AT_WORK = 10_000;

/** The size of the table of sessions, with their results, from which updates are refused, in bytes. */
export const MAX_BYTES_AT_WORK = 750_000;

/** The largest state machine in a snapshot, in bytes. This limits all values together. Each commit saves all of them. */
export const MAX_STATE_BYTES = 300_000;

/** The largest command as JSON, in bytes. */
export const MAX_COMMAND_BYTES = 300_000;

/** The largest size of all updates in one entry as JSON, in bytes. A larger update has an entry of its own. */
export const MAX_ENTRY_BYTES: number = MAX_DATAGRAM_BYTES - 10 * ENVELOPE_BYTES;

/** The longest result that a session remembers, in bytes. */
export const MAX_RESULT_BYTES = 1_000;

/** The longest result in the answer to an update as JSON, in bytes. Every client must learn its outcome, so it fits into a datagram. */
export const MAX_ANSWER_BYTES: number = MAX_DATAGRAM_BYTES - ENVELOPE_BYTES;

/** The longest value in the answer to a read as JSON, in bytes. A read of all values escapes each quotation mark once more. */
export const MAX_READ_BYTES: number = 2 * MAX_STATE_BYTES;

/** Returns the length of a text in UTF-8, in bytes. */
export function utf8Bytes(text: string): number {
  if (!/[\u0080-\uffff]/.test(text)) return text.length;
  let bytes = 0;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) bytes += 1;
    else if (unit < 0x800) bytes += 2;
    // Two surrogates take four bytes together. JSON.stringify escapes single ones.
    else if (unit >= 0xd800 && unit <= 0xdfff) bytes += 2;
    else bytes += 3;
  }
  return bytes;
}

/** Returns the size of the data as JSON, in bytes. */
export function jsonBytes(data: unknown): number {
  return utf8Bytes(JSON.stringify(data));
}

/** Returns the beginning of a value that is too long for a status. */
export function excerptOf(value: string): string {
  return `${[...value.slice(0, 200)].slice(0, 100).join("")}...`;
}

/** Explains why a command of this size is too large; `null` if it is not. */
export function tooLarge(bytes: number, maxBytes: number = MAX_COMMAND_BYTES): string | null {
  if (bytes <= maxBytes) return null;
  const later = bytes > MAX_COMMAND_BYTES
    ? ""
    : `. The limit becomes ${MAX_COMMAND_BYTES} when all members run this version: see paxos status`;
  return `the value takes ${bytes} bytes as JSON, and ${maxBytes} is the limit: ` +
    `propose a shorter one, or a pointer to it${later}`;
}
