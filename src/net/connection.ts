// TCP connections that carry one message per line, in both directions. JSON text never contains a newline.
import { formatAddress } from "./addresses.ts";
import type { ByteStream } from "../platform/platform.ts";

/** Large enough for the largest snapshot, encrypted and base64-encoded. */
export const MAX_LINE_BYTES: number = 2 * 1024 * 1024;
/** Send buffer limit for a slow receiver. Further messages are dropped, as datagrams would be. */
const MAX_QUEUED_BYTES = 4 * 1024 * 1024;
const NEWLINE = 0x0a;

export interface ConnectionEvents {
  readonly line: (bytes: Uint8Array, connection: Connection) => void;
  /** A line is longer than `MAX_LINE_BYTES`. */
  readonly tooLong: (connection: Connection) => void;
  readonly closed: (connection: Connection) => void;
}

/** A connection to a node or a client. */
export class Connection {
  /** Whether the remote side has sent a valid message or is otherwise trusted. */
  isVerified = false;
  /** Whether an empty line came before the line that is being received. */
  followsEmptyLine = false;
  /** When a complete line was last sent or received. */
  usedAtMs: number = performance.now();
  #partial: Uint8Array[] = [];
  #partialBytes = 0;
  #queuedBytes = 0;
  #isClosed = false;
  #isEnding = false;

  /** Starts reading immediately. */
  constructor(readonly stream: ByteStream, readonly events: ConnectionEvents) {
    this.#receive();
  }

  /** The remote address. */
  get from(): string {
    return formatAddress(this.stream.address);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get hasPartialLine(): boolean {
    return this.#partialBytes > 0;
  }

  /** Sends a line. It may get lost if the connection breaks. */
  async send(line: Uint8Array): Promise<void> {
    if (this.#isClosed || this.#queuedBytes > MAX_QUEUED_BYTES) return;
    const bytes = new Uint8Array(line.length + 1);
    bytes.set(line);
    bytes[line.length] = NEWLINE;
    this.#queuedBytes += bytes.length;
    this.usedAtMs = performance.now();
    try {
      await this.stream.write(bytes);
      this.#queuedBytes -= bytes.length;
      if (this.#isEnding && this.#queuedBytes === 0) this.close();
    } catch {
      this.close();
    }
  }

  /** Stops reading, and closes once pending writes are flushed. */
  end(): void {
    this.#isEnding = true;
    if (this.#queuedBytes === 0) this.close();
  }

  /** Closes immediately, discarding unread lines. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.stream.close();
    this.events.closed(this);
  }

  async #receive(): Promise<void> {
    try {
      for await (const bytes of this.stream.input) {
        this.#split(bytes);
        if (this.#isEnding || this.#isClosed) return;
      }
    } catch {
      // A read error is handled like end of stream.
    }
    this.close();
  }

  #split(bytes: Uint8Array): void {
    let start = 0;
    for (
      let end = bytes.indexOf(NEWLINE);
      end >= 0 && !this.#isEnding && !this.#isClosed;
      end = bytes.indexOf(NEWLINE, start)
    ) {
      const rest = bytes.subarray(start, end);
      const line = this.#partialBytes === 0 ? rest : concat([...this.#partial, rest]);
      this.#partial = [];
      this.#partialBytes = 0;
      start = end + 1;
      if (line.length > MAX_LINE_BYTES) return this.events.tooLong(this);
      this.usedAtMs = performance.now();
      if (line.length > 0) this.events.line(line, this);
      this.followsEmptyLine = line.length === 0;
    }
    if (this.#isEnding || this.#isClosed || start === bytes.length) return;
    this.#partial.push(bytes.slice(start));
    this.#partialBytes += bytes.length - start;
    if (this.#partialBytes > MAX_LINE_BYTES) this.events.tooLong(this);
  }
}

/** Prefixes an empty line, which asks the receiving node to reply over TCP. */
export function afterEmptyLine(line: Uint8Array): Uint8Array {
  return concat([Uint8Array.of(NEWLINE), line]);
}

function concat(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
