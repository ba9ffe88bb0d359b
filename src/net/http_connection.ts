// The client side of HTTP/1.1 (RFC 9112). An outcome depends on whether a request has left, and how often, which `fetch` does not tell.
import { concat, encodeText } from "../platform/bytes.ts";
import type { ByteStream } from "../platform/platform.ts";

/** Far above any answer of a node. */
const MAX_RESPONSE_BYTES = 32_000_000;
const decoder = new TextDecoder();

/** Carries one request at a time. Close it if one fails. */
export class HttpConnection {
  isClosed = false;
  usedAtMs: number = performance.now();
  readonly #input: AsyncIterator<Uint8Array>;
  #next: Promise<Uint8Array | null>;
  #unread: Uint8Array = new Uint8Array();
  #receivedBytes = 0;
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
    [this.#progressed, this.#receivedBytes] = [progressed, 0];
    const body = encodeText(text);
    const lines = [`POST ${url.pathname}${url.search} HTTP/1.1`, `host: ${url.host}`, `content-length: ${body.length}`];
    // A server may refuse the request without reading it, so only the response counts.
    this.stream.write(concat([encodeText([...lines, ...headers, "", ""].join("\r\n")), body])).catch(() => {});
    let head = await this.#section();
    while (/^HTTP\/1\.1 1/.test(head)) head = await this.#section();
    const status = Number(/^HTTP\/1\.[01] (\d{3})\b/.exec(head)?.[1]);
    if (!status) throw new Error("its response is not HTTP");
    const parts = /^transfer-encoding:.*chunked/im.test(head)
      ? await this.#chunks()
      : await this.#take(Number(/^content-length: *(\d+)/im.exec(head)?.[1] ?? Infinity));
    [this.#progressed, this.usedAtMs] = [null, performance.now()];
    if (status !== 200 || this.#unread.length > 0 || /^connection:.*close/im.test(head)) this.close();
    return [status, decoder.decode(concat(parts))];
  }

  close(): void {
    this.isClosed = true;
    this.stream.close();
  }

  /** One read is always pending, which shows at once when the server closes an idle connection. */
  async #receive(): Promise<Uint8Array | null> {
    const chunk: Uint8Array | undefined = (await this.#input.next().catch(() => null))?.value;
    if (chunk && this.#progressed && (this.#receivedBytes += chunk.length) <= MAX_RESPONSE_BYTES) {
      this.#progressed();
      return new Uint8Array(chunk);
    }
    this.close();
    await this.#input.return?.();
    return null;
  }

  /** Reads this many bytes, or up to the byte `last`. Without either, it reads until the connection ends. */
  async #take(count: number, last?: number): Promise<Uint8Array[]> {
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
      parts.push(part);
      [this.#unread, count] = [this.#unread.subarray(part.length), count - part.length];
    }
    return parts;
  }

  async #line(): Promise<string> {
    return decoder.decode(concat(await this.#take(Infinity, 0x0a))).trimEnd();
  }

  /** Reads up to an empty line. */
  async #section(): Promise<string> {
    let text = "";
    for (let line; (line = await this.#line()) !== "";) text += `${line}\n`;
    return text;
  }

  async #chunks(): Promise<Uint8Array[]> {
    const parts: Uint8Array[] = [];
    for (let size; (size = parseInt(await this.#line(), 16)) !== 0; await this.#line()) {
      if (!(size > 0)) throw new Error("its response is not HTTP");
      parts.push(concat(await this.#take(size)));
    }
    await this.#section();
    return parts;
  }
}
