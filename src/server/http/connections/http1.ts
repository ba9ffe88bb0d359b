// Serves HTTP/1.1 on one connection. `Deno.serve` cannot close a chosen connection, and `node:http` costs more than a
// whole read.
import { Buffer } from "node:buffer";
import { allocate, concat, encodeText } from "../../../system/platform/bytes.ts";
import type { ByteStream } from "../../../system/platform/platform.ts";
import { utf8Bytes } from "../../../store/limits.ts";
import { RequestError, responseTo } from "../requests.ts";
import type { HttpResponse } from "../responses.ts";
import { currentDate, Exchange, type ExchangeTransport, type Handler, type Link } from "./exchange.ts";
import { Fields, malformed, parseHead, type RequestHead, statusLine } from "./http1_head.ts";

/** The maximum size of a request's head. It also limits how much input is read ahead, such as during a long poll. */
const MAX_HEAD_BYTES = 65_536;
/**
 * Closing a connection with unread input resets it, and the client may lose the response. So this much of a body is
 * skipped.
 */
const MAX_SKIPPED_BYTES = 16_000_000;
const HTTP2_PREFACE = "PRI * HTTP/2.0\r";
const CR = 13;
const LF = 10;
const NOTHING = new Uint8Array();
const CRLF = encodeText("\r\n");

export class Http1Connection implements ExchangeTransport {
  readonly #input: AsyncIterator<Uint8Array>;
  #unread: Uint8Array = NOTHING;
  #reading: Promise<boolean> | null = null;
  #exchange: Exchange | null = null;
  /** The bytes that are left of the body or of its current chunk. */
  #leftBytes = 0;
  #chunks: "none" | "first" | "more" = "none";
  #isLastRequest = false;

  constructor(private readonly stream: ByteStream, readonly link: Link, private readonly handler: Handler) {
    this.#input = stream.input[Symbol.asyncIterator]();
    link.drain = () => this.#exchange === null ? this.reset() : this.#isLastRequest = true;
  }

  /**
   * Serves requests until the connection should be closed. If the client speaks HTTP/2, it returns the whole input
   * instead.
   */
  async run(): Promise<AsyncIterator<Uint8Array> | null> {
    while (!this.#isLastRequest) {
      let head: RequestHead;
      try {
        if (this.#unread.length === 0 && !await this.#awaitInput()) break;
        const lines = this.#takeHead() ?? await this.#readHead();
        if (lines[0] === HTTP2_PREFACE) return this.#replay(`${HTTP2_PREFACE}\n\r\n`);
        head = parseHead(lines);
      } catch (error) {
        await this.#send(new Exchange("GET", "", new Fields(), this), "1.1", responseTo(error));
        break;
      }
      const exchange = this.#begin(head);
      try {
        await this.#send(exchange, head.version, await this.handler(exchange));
      } finally {
        exchange.end();
      }
      if (exchange.body !== null) await this.#skipBody();
      this.#exchange = null;
    }
    return null;
  }

  reset(): void {
    this.#isLastRequest = true;
    this.#exchange?.disconnected();
    this.stream.close();
  }

  /**
   * Keeps reading while the request is watched, because only a pending read can detect that the client has
   * disconnected.
   */
  async watch(): Promise<void> {
    const exchange = this.#exchange;
    while (exchange?.isWatched && this.#unread.length < MAX_HEAD_BYTES) await this.#read();
  }

  #begin({ method, url, version, headers, length, keepsAlive }: RequestHead): Exchange {
    const exchange = this.#exchange = new Exchange(method, url, headers, this);
    this.link.idleSinceMs = Infinity;
    this.#isLastRequest ||= !keepsAlive;
    if (length === 0) return exchange;
    [this.#leftBytes, this.#chunks] = [length ?? 0, length === null ? "first" : "none"];
    exchange.body = { [Symbol.asyncIterator]: () => ({ next: () => this.#nextPart(exchange) }) };
    if (version === "1.1" && headers.get("expect")?.toLowerCase() === "100-continue") {
      this.stream.write(encodeText("HTTP/1.1 100 Continue\r\n\r\n")).catch(() => {});
    }
    return exchange;
  }

  // Input.

  /** Appends to the unread input. Resolves with `false` at its end. */
  #read(): Promise<boolean> {
    const append = ({ value }: Partial<IteratorResult<Uint8Array>>): boolean => {
      this.#reading = null;
      if (value === undefined) {
        this.#exchange?.disconnected();
        return false;
      }
      const bytes = allocate(this.#unread.length + value.length);
      if (this.#unread.length > 0) bytes.set(this.#unread);
      bytes.set(value, this.#unread.length);
      this.#unread = bytes;
      return true;
    };
    return this.#reading ??= this.#input.next().then(append, () => append({}));
  }

  #awaitInput(): Promise<boolean> {
    this.link.idleSinceMs = performance.now();
    return this.#read();
  }

  async #requireInput(): Promise<void> {
    if (!await (this.#exchange?.awaitClient(this.#awaitInput()) ?? this.#awaitInput())) {
      throw new RequestError("the client disconnected", 503, { connection: "close" });
    }
    this.link.idleSinceMs = Infinity;
  }

  #take(count: number): Uint8Array {
    const taken = this.#unread.subarray(0, count);
    // Use `NOTHING` instead of an empty view, which would keep its whole buffer in memory.
    this.#unread = count >= this.#unread.length ? NOTHING : this.#unread.subarray(count);
    return taken;
  }

  /**
   * Returns the lines up to an empty one; `null` if that has not arrived. The bytes before `from` are known to lack it.
   */
  #takeHead(from = 0): string[] | null {
    const unread = this.#unread;
    let start = 0;
    while (unread[start] === CR || unread[start] === LF) start++;
    const end = Math.min(unread.length, MAX_HEAD_BYTES);
    for (let at = Math.max(start, from); at < end; at++) {
      if (unread[at] !== LF || unread[unread[at + 1] === CR ? at + 2 : at + 1] !== LF) continue;
      return latin1(this.#take(unread[at + 1] === CR ? at + 3 : at + 2).subarray(start, at)).split("\n");
    }
    // A control byte here suggests a TLS handshake. Refuse it, or the client would wait forever.
    if (unread[start]! < 32) malformed("it is not HTTP: use http:// for this port");
    return end < MAX_HEAD_BYTES ? null : malformed(`its head exceeds ${MAX_HEAD_BYTES} bytes`);
  }

  async #readHead(): Promise<string[]> {
    while (true) {
      const from = this.#unread.length - 2;
      await this.#requireInput();
      const lines = this.#takeHead(from);
      if (lines !== null) return lines;
    }
  }

  async #readLine(): Promise<string> {
    for (let from = 0;; await this.#requireInput()) {
      const end = this.#unread.indexOf(LF, from);
      if (end >= 0) return latin1(this.#take(end + 1));
      if ((from = this.#unread.length) >= MAX_HEAD_BYTES) malformed("a line of its body's framing is too long");
    }
  }

  async #nextPart(exchange: Exchange): Promise<IteratorResult<Uint8Array, void>> {
    try {
      if (this.#leftBytes === 0 && this.#chunks !== "none") await this.#beginChunk();
      if (this.#leftBytes > 0 && this.#unread.length === 0) await this.#requireInput();
    } catch (error) {
      [this.#isLastRequest, exchange.body] = [true, null];
      throw error;
    }
    if (this.#leftBytes === 0) {
      exchange.body = null;
      this.watch();
      return { done: true, value: undefined };
    }
    const value = this.#take(this.#leftBytes);
    this.#leftBytes -= value.length;
    return { value };
  }

  async #beginChunk(): Promise<void> {
    if (this.#chunks === "more" && await this.#readLine() !== "\r\n") malformed("a chunk is longer than it says");
    const size = /^([\da-f]{1,12})[ \t]*(?:;[^\r]*)?\r\n$/i.exec(await this.#readLine());
    this.#leftBytes = parseInt(size?.[1] ?? malformed("a chunk has no size"), 16);
    this.#chunks = this.#leftBytes === 0 ? "none" : "more";
    for (let bytes = 0, trailer; this.#chunks === "none" && (trailer = await this.#readLine()) !== "\r\n";) {
      if ((bytes += trailer.length) > MAX_HEAD_BYTES) malformed("its trailers are too long");
    }
  }

  /** Returns whether the end of a chunked body has arrived. Content that looks like it can deceive this check. */
  #hasLastChunk(): boolean {
    return /(^|\n)0\r\n\r\n/.test(latin1(this.#unread.subarray(this.#leftBytes)));
  }

  async #skipBody(): Promise<void> {
    let bytes = 0;
    for await (const part of this.#exchange!.body!) if ((bytes += part.length) > MAX_SKIPPED_BYTES) return this.reset();
  }

  async *#replay(taken: string): AsyncGenerator<Uint8Array> {
    yield concat([encodeText(taken), this.#take(Infinity)]);
    yield* { [Symbol.asyncIterator]: () => this.#input };
  }

  // Output.

  #write(bytes: Uint8Array): Promise<unknown> {
    this.link.idleSinceMs = performance.now();
    return this.stream.write(bytes);
  }

  /** Most responses are short, and are sent in one write without an `await`. */
  #send(exchange: Exchange, version: string, response: HttpResponse): Promise<unknown> {
    const { status, headers, body } = response;
    const isStream = body instanceof ReadableStream;
    const isChunked = isStream && version === "1.1";
    this.#isLastRequest ||= headers.get("connection") === "close" || (isStream && !isChunked);
    // `#skipBody` may give up on a body that is long or of unknown length, and the client must know that beforehand.
    this.#isLastRequest ||= this.#leftBytes > MAX_SKIPPED_BYTES || (this.#chunks !== "none" && !this.#hasLastChunk());
    let head = statusLine(version, status);
    for (const [name, value] of headers) if (name !== "connection") head += `${name}: ${value}\r\n`;
    if (isChunked) head += "transfer-encoding: chunked\r\n";
    else if (!isStream && status !== 304) {
      head += `content-length: ${typeof body === "string" ? utf8Bytes(body) : body?.length ?? 0}\r\n`;
    }
    const connection = this.#isLastRequest
      ? "connection: close\r\n"
      : version === "1.0"
      ? "connection: keep-alive\r\n"
      : "";
    head += `date: ${currentDate()}\r\n${connection}\r\n`;
    if (body === null || exchange.method === "HEAD") return response.discard(), this.#write(encodeText(head));
    if (typeof body === "string") return this.#write(encodeText(head + body));
    // The stream joins writes that begin in the same turn, and the next one reports a failure.
    const written = this.#write(encodeText(head)).catch(() => {});
    return this.#sendLong(exchange, body, isChunked).then(() => written);
  }

  async #sendLong(
    exchange: Exchange,
    body: Uint8Array | ReadableStream<Uint8Array>,
    isChunked: boolean,
  ): Promise<void> {
    await exchange.sendBody(body, async (piece) => {
      await this.#write(isChunked ? concat([encodeText(`${piece.length.toString(16)}\r\n`), piece, CRLF]) : piece);
      this.link.idleSinceMs = Infinity;
    });
    if (isChunked) await this.#write(encodeText("0\r\n\r\n"));
  }
}

function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
}
