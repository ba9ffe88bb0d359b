// TCP connections that carry one message per line, in both directions. JSON text never contains a newline.
import { formatAddress } from "./addresses.ts";
import type { ByteStream } from "../platform/platform.ts";

/** The longest line, in bytes. The largest snapshot fits, also if it is encrypted and in base64. */
export const MAX_LINE_BYTES: number = 2 * 1024 * 1024;
/** How many bytes may wait for a slow receiver. Later messages are lost, as datagrams would be. */
const MAX_WAITING_BYTES = 4 * 1024 * 1024;
const NEWLINE = 0x0a;

/** Receives what happens to a connection. */
export interface ConnectionEvents {
  /** A line has arrived. */
  readonly line: (bytes: Uint8Array, connection: Connection) => void;
  /** A line is longer than `MAX_LINE_BYTES`. */
  readonly tooLong: (connection: Connection) => void;
  /** The connection has ended. */
  readonly closed: (connection: Connection) => void;
}

/** A connection to a node or a client. */
export class Connection {
  /** Whether the other side has sent a valid message. Until then it is a stranger. */
  isKnown = false;
  /** Whether an empty line came before the line that is being received. */
  followsEmptyLine = false;
  /** When it last sent or received a whole line. */
  usedAtMs: number = performance.now();
  #beginnings: Uint8Array[] = [];
  #beginningBytes = 0;
  #waitingBytes = 0;
  #isClosed = false;
  #isEnding = false;

  /** Receives from now on. */
  constructor(readonly stream: ByteStream, readonly events: ConnectionEvents) {
    this.#receive();
  }

  /** The other side, as text. */
  get from(): string {
    return formatAddress(this.stream.address);
  }

  /** Whether it has ended. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Whether part of a line has arrived. */
  get isWithinLine(): boolean {
    return this.#beginningBytes > 0;
  }

  /** Sends a line. It may get lost if the connection breaks. */
  async send(line: Uint8Array): Promise<void> {
    if (this.#isClosed || this.#waitingBytes > MAX_WAITING_BYTES) return;
    const bytes = new Uint8Array(line.length + 1);
    bytes.set(line);
    bytes[line.length] = NEWLINE;
    this.#waitingBytes += bytes.length;
    this.usedAtMs = performance.now();
    try {
      await this.stream.write(bytes);
      this.#waitingBytes -= bytes.length;
      if (this.#isEnding && this.#waitingBytes === 0) this.close();
    } catch {
      this.close();
    }
  }

  /** Ends the connection when everything has been sent. Nothing more is received. */
  end(): void {
    this.#isEnding = true;
    if (this.#waitingBytes === 0) this.close();
  }

  /** Ends the connection. Lines that have arrived since are ignored. */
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
      // The connection broke.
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
      const line = this.#beginningBytes === 0 ? rest : join([...this.#beginnings, rest]);
      this.#beginnings = [];
      this.#beginningBytes = 0;
      start = end + 1;
      if (line.length > MAX_LINE_BYTES) return this.events.tooLong(this);
      this.usedAtMs = performance.now();
      if (line.length > 0) this.events.line(line, this);
      this.followsEmptyLine = line.length === 0;
    }
    if (this.#isEnding || this.#isClosed || start === bytes.length) return;
    this.#beginnings.push(bytes.slice(start));
    this.#beginningBytes += bytes.length - start;
    if (this.#beginningBytes > MAX_LINE_BYTES) this.events.tooLong(this);
  }
}

/** Puts an empty line before this one. */
export function afterEmptyLine(line: Uint8Array): Uint8Array {
  return join([Uint8Array.of(NEWLINE), line]);
}

function join(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
