// The client side of HTTP/1.1 (RFC 9112). An outcome depends on whether a request has left, and how often, which
// `fetch` does not tell.
import { concat, encodeText } from "../platform/bytes.ts";
import type { ByteStream } from "../platform/platform.ts";

/** Size limits of a response, far above any answer that a node sends. */
const MAX_BYTES = { head: 200_000, body: 32_000_000 };
/** The memory that each part of a response takes beside its bytes. */
const PART_BYTES = 200;
const decoder = new TextDecoder();

/** The other side speaks another protocol, or malformed HTTP. */
export class NotHttp extends Error {
  override readonly message = "its response is not HTTP";
}

/** Carries one request at a time. Close it if one fails. */
export class HttpConnection {
  isClosed = false;
  usedAtMs: number = performance.now();
  readonly #input: AsyncIterator<Uint8Array>;
  #next: Promise<Uint8Array | null>;
  #unread: Uint8Array = new Uint8Array();
  #leftBytes = 0;
  /** `null` while no request is open. */
  #progressed: (() => void) | null = null;

  constructor(private readonly stream: ByteStream) {
    this.#input = stream.input[Symbol.asyncIterator]();
    this.#next = this.#receive();
  }

  /** `headers` are whole lines. `progressed` is called whenever a part of the response arrives. */
  async post(
    url: URL,
    headers: readonly string[],
    text: string,
    progressed: () => void,
  ): Promise<[status: number, body: string]> {
    [this.#progressed, this.#leftBytes] = [progressed, MAX_BYTES.head];
    const body = encodeText(text);
    const lines = [`POST ${url.pathname}${url.search} HTTP/1.1`, `host: ${url.host}`, `content-length: ${body.length}`];
    // A server may refuse the request without reading it, so only the response counts.
    this.stream.write(concat([encodeText([...lines, ...headers, "", ""].join("\r\n")), body])).catch(() => {});
    let head = await this.#head();
    while (/^1\.1 1/.test(head)) head = await this.#head();
    const status = Number(/^1\.[01] (\d{3})\s/.exec(head)?.[1]);
    const [length, ...others] = [...head.matchAll(/\ncontent-length:(.*)/gi)].map((match) => match[1]!);
    if (!status || others.length > 0 || !/^\s*\d+$/.test(length ?? "0")) throw new NotHttp();
    this.#leftBytes = MAX_BYTES.body;
    const isChunked = /\ntransfer-encoding:.*chunked/i.test(head);
    const content = await (isChunked ? this.#chunks() : this.#take(Number(length ?? Infinity)));
    [this.#progressed, this.usedAtMs] = [null, performance.now()];
    if (status !== 200 || this.#unread.length > 0 || /^1\.0|\nconnection:.*close/i.test(head)) this.close();
    return [status, decoder.decode(content)];
  }

  close(): void {
    this.isClosed = true;
    this.stream.close();
  }

  /** One read is always pending, which shows at once when the server closes an idle connection. */
  async #receive(): Promise<Uint8Array | null> {
    const chunk: Uint8Array | undefined = (await this.#input.next().catch(() => null))?.value;
    if (chunk && this.#progressed) {
      this.#progressed();
      return new Uint8Array(chunk);
    }
    this.close();
    await this.#input.return?.();
    return null;
  }

  /** Reads this many bytes, or up to the byte `last`. Without either, it reads until the connection ends. */
  async #take(count: number, last?: number): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    while (count > 0) {
      if (this.#unread.length === 0) {
        const chunk = await this.#next;
        if (chunk === null && count === Infinity && last === undefined) break;
        if (chunk === null) throw new Error("the connection was closed");
        [this.#unread, this.#next] = [chunk, this.#receive()];
      }
      if (last !== undefined) count = this.#unread.indexOf(last) + 1 || count;
      const part = this.#unread.subarray(0, count);
      if ((this.#leftBytes -= PART_BYTES + part.length) < 0) throw new Error("its response is too large");
      parts.push(part);
      [this.#unread, count] = [this.#unread.subarray(part.length), count - part.length];
    }
    return concat(parts);
  }

  async #line(): Promise<string> {
    return decoder.decode(await this.#take(Infinity, 0x0a)).trimEnd();
  }

  /** Reads up to an empty line. */
  async #section(): Promise<string> {
    let text = "";
    for (let line; (line = await this.#line()) !== "";) text += `${line}\n`;
    return text;
  }

  /** Returns what follows `HTTP/`. Another protocol may never send a whole line. */
  async #head(): Promise<string> {
    if (decoder.decode(await this.#take(5)) !== "HTTP/") throw new NotHttp();
    return await this.#section();
  }

  async #chunks(): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    for (let size; (size = Number(`0x${(await this.#line()).split(";")[0]}`)) !== 0;) {
      parts.push(await this.#take(size));
      if (Number.isNaN(size) || await this.#line() !== "") throw new NotHttp();
    }
    await this.#section();
    return concat(parts);
  }
}
