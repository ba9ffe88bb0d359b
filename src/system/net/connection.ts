// TCP connections that carry one message per line, in both directions. JSON text never contains a newline.
import { concat } from "../platform/bytes.ts";
import { formatAddress } from "./addresses.ts";
import type { ByteStream } from "../platform/platform.ts";

/** Large enough for the largest snapshot, encrypted and base64-encoded. */
export const MAX_LINE_BYTES: number = 4 * 1024 * 1024;
/** Send buffer limit for a slow node. Further requests wait; other messages are dropped, as datagrams would be. */
const MAX_QUEUED_BYTES = 4 * 1024 * 1024;
/** A client with this much unsent data is not read until it has caught up. */
const BACKPRESSURE_BYTES = 256 * 1024;
/** Approximate memory that a pending write takes besides its bytes. */
const WRITE_OVERHEAD_BYTES = 1000;
const NEWLINE = 0x0a;

export interface ConnectionEvents {
  readonly line: (bytes: Uint8Array, connection: Connection) => void;
  /** A line is longer than `MAX_LINE_BYTES`. */
  readonly tooLong: (connection: Connection) => void;
  readonly closed: (connection: Connection) => void;
}

/** The limits that all accepted connections share. */
export interface SharedLimits {
  /** Returns a promise if received bytes must wait for their turn. */
  readonly admit: (bytes: number) => Promise<void> | null;
  /** Reports a change of `bufferedBytes`. It may close any connection. */
  readonly buffered: (change: number) => void;
}

export class Connection {
  /** Whether the remote side has sent a valid message or is otherwise trusted. */
  isVerified = false;
  /** Whether another node has opened this connection. It is then exempt from the limits on clients. */
  isPeer = false;
  /** Whether the client is known to open another connection when it needs one. A third party's may not. */
  reconnects = false;
  /** The size of the partial line and the pending writes. */
  bufferedBytes = 0;
  /** Whether an empty line came before the line that is being received. */
  followsEmptyLine = false;
  /** When a line was last sent or received, or began to arrive. */
  usedAtMs: number = performance.now();
  /** When bytes last arrived. Writes prove nothing: they succeed for many minutes on a dead connection. */
  heardAtMs: number = performance.now();
  /** Called with the size so far whenever more of an incomplete line has arrived. */
  onPartialLine: ((bytes: number) => void) | null = null;
  #partial: Uint8Array[] = [];
  #partialBytes = 0;
  #queuedBytes = 0;
  /** Requests that wait for space in the send buffer. */
  #held: { readonly line: Uint8Array; readonly isWanted: () => boolean }[] = [];
  #lastWrite: Promise<unknown> | null = null;
  #isClosed = false;
  #isEnding = false;

  /** Starts reading immediately. */
  constructor(readonly stream: ByteStream, readonly events: ConnectionEvents, private readonly limits?: SharedLimits) {
    this.#receive();
  }

  get from(): string {
    return formatAddress(this.stream.address);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get hasPartialLine(): boolean {
    return this.#partialBytes > 0;
  }

  /**
   * Sends a line. It may get lost if the connection breaks. If the buffer is full, it waits as long as it `isWanted`.
   */
  async send(line: Uint8Array, isWanted?: () => boolean): Promise<void> {
    if (this.#isClosed) return;
    // Clients do not retransmit on an open connection, so a response is never dropped without closing it.
    if (!this.#isClient && this.#queuedBytes > MAX_QUEUED_BYTES) {
      if (isWanted) this.#held = [...this.#held.filter((held) => held.isWanted()), { line, isWanted }];
      return;
    }
    const bytes = new Uint8Array(line.length + 1);
    bytes.set(line);
    bytes[line.length] = NEWLINE;
    const cost = bytes.length + (this.#isClient ? WRITE_OVERHEAD_BYTES : 0);
    this.#queuedBytes += cost;
    this.#account();
    this.usedAtMs = performance.now();
    try {
      await (this.#lastWrite = this.stream.write(bytes));
      this.#queuedBytes -= cost;
      this.#account();
      while (this.#held.length > 0 && this.#queuedBytes <= MAX_QUEUED_BYTES) {
        const next = this.#held.shift()!;
        if (next.isWanted()) this.send(next.line);
      }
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
    this.#partial = [];
    this.#held = [];
    this.#account();
    this.stream.close();
    this.events.closed(this);
  }

  get #isClient(): boolean {
    return this.limits !== undefined && !this.isPeer;
  }

  #account(): void {
    const change = (this.#isClosed ? 0 : this.#partialBytes + this.#queuedBytes) - this.bufferedBytes;
    this.bufferedBytes += change;
    if (change !== 0) this.limits?.buffered(change);
  }

  async #receive(): Promise<void> {
    try {
      for await (const bytes of this.stream.input) {
        this.heardAtMs = performance.now();
        if (this.#isClient) {
          if (this.#queuedBytes > BACKPRESSURE_BYTES) await this.#lastWrite;
          const turn = this.limits!.admit(bytes.length);
          if (turn !== null) await turn;
        }
        this.#split(bytes);
        this.#account();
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
    // Otherwise a slow line on a connection that was idle would count as stalled from its first byte.
    if (this.#partialBytes === 0 && this.isVerified) this.usedAtMs = performance.now();
    this.#partial.push(bytes.slice(start));
    this.#partialBytes += bytes.length - start;
    if (this.#partialBytes > MAX_LINE_BYTES) this.events.tooLong(this);
    else this.onPartialLine?.(this.#partialBytes);
  }
}

/** Prefixes an empty line, which asks the receiving node to reply over TCP. */
export function afterEmptyLine(line: Uint8Array): Uint8Array {
  return concat([Uint8Array.of(NEWLINE), line]);
}
