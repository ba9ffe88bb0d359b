// The HTTP server on a free port, with a handler of the test's own instead of a node.
import { Buffer } from "node:buffer";
import { Pool } from "../../../src/server/http/pool.ts";
import { targetOf } from "../../../src/server/http/request_target.ts";
import { bodyOf, responseTo } from "../../../src/server/http/requests.ts";
import { HttpResponse, withBody } from "../../../src/server/http/responses.ts";
import { ConnectionLimit } from "../../../src/server/http/connections/connection_limit.ts";
import type { Certificate, Exchange, Handler } from "../../../src/server/http/connections/exchange.ts";
import { HttpListener } from "../../../src/server/http/connections/listener.ts";
import { assert } from "../../assert.ts";
import { Authority } from "../../support/certificates.ts";
import { until } from "../../support/until.ts";

export const hostname = "127.0.0.1";
const MAX_BUFFERED_BYTES = 64_000_000;

/** `handler` may throw a `RequestError`. */
export function listen(handler: Handler, certificate?: Certificate, connections = new Pool({ limit: Infinity })) {
  const limit = new ConnectionLimit(connections, (atMost) => atMost);
  const answer: Handler = (exchange) => Promise.try(handler, exchange).catch(responseTo);
  const listener = new HttpListener({ hostname, port: 0 }, certificate, limit, answer);
  let closing: Promise<void> | undefined;
  const close = () => closing ??= listener.close();
  return { port: listener.addr.port, close, [Symbol.asyncDispose]: close };
}

export const TRANSPORTS = ["plain", "TLS", "fixed-certificate"] as const;
export type Transport = typeof TRANSPORTS[number];

const authority = new Authority();

/** Like `listen`, with the means to connect. Disposing of it also closes its clients. */
export function openPort(transport: Transport, handler: Handler, connections?: Pool) {
  const certificate = transport === "plain" ? undefined : { ...authority.issue(), isFixed: transport !== "TLS" };
  const { port, close } = listen(handler, certificate, connections);
  const clients = new DisposableStack();
  return {
    url: `${certificate ? "https" : "http"}://${hostname}:${port}`,
    close,
    async connect(protocol = "http/1.1"): Promise<RawClient> {
      const options = { hostname, port, caCerts: [authority.cert], alpnProtocols: [protocol] };
      return clients.use(new RawClient(await (certificate ? Deno.connectTls(options) : Deno.connect(options))));
    },
    http2Client: () => clients.use(Deno.createHttpClient({ caCerts: [authority.cert], http1: false, http2: true })),
    [Symbol.asyncDispose]: () => (clients.dispose(), close()),
  };
}

/** Sends and receives bytes, as Latin-1 text. It reads only once it is asked for something. */
export class RawClient implements Disposable {
  received = "";
  sentBytes = 0;
  #isReading = false;
  #hasEnded = false;

  constructor(readonly connection: Deno.Conn) {}

  send(text: string): Promise<void> {
    // Deno encodes Latin-1 in JavaScript, which is slow for large bodies.
    return this.#write(Buffer.from(text, /[\x80-\uffff]/.test(text) ? "latin1" : "utf8"));
  }

  async #write(bytes: Uint8Array): Promise<void> {
    while (bytes.length > 0) {
      const count = await this.connection.write(bytes);
      this.sentBytes += count;
      bytes = bytes.subarray(count);
    }
  }

  /** Waits until `isComplete` accepts what has been received, and returns that. */
  async receive(isComplete: RegExp | (() => unknown)): Promise<string> {
    this.#read();
    const holds = () => isComplete instanceof RegExp ? isComplete.test(this.received) : Boolean(isComplete());
    await until("the answer is complete", () => holds() || this.#hasEnded, { intervalMs: 1 });
    assert(holds(), `the connection has ended after ${JSON.stringify(this.received.slice(0, 1000))}`);
    return this.received;
  }

  /** Returns all that the server sends before it closes the connection. */
  rest(): Promise<string> {
    return this.receive(() => this.#hasEnded);
  }

  /** Repeats the text until the server reads no more of it. Fails if that takes more than the kernel's buffers hold. */
  async flood(text: string): Promise<void> {
    const bytes = Buffer.from(text, "latin1");
    (async () => {
      while (this.sentBytes < MAX_BUFFERED_BYTES) await this.#write(bytes);
    })().catch(() => {});
    let before = -1;
    await until("the server stops reading", () => before === (before = this.sentBytes), { intervalMs: 100 });
    assert(this.sentBytes < MAX_BUFFERED_BYTES, "the server reads without bound");
  }

  async #read(): Promise<void> {
    if (this.#isReading) return;
    this.#isReading = true;
    const buffer = Buffer.alloc(65_536);
    for (let count; (count = await this.connection.read(buffer).catch(() => null)) !== null;) {
      this.received += buffer.toString("latin1", 0, count);
    }
    this.#hasEnded = true;
  }

  [Symbol.dispose](): void {
    this.connection[Symbol.dispose]();
  }
}

/** Answers with the method, the path and the body of the request. */
export async function echo(request: Exchange): Promise<HttpResponse> {
  const body = new TextDecoder().decode(await bodyOf(request));
  return withBody(200, `<${request.method} ${targetOf(request).pathname} ${body}>`, {});
}

/** A long poll, which ends only when its client leaves. */
export function untilDisconnected({ signal }: Exchange): Promise<HttpResponse> {
  return new Promise((resolve) => {
    signal.onabort = () => resolve(withBody(200, "", {}));
    if (signal.aborted) resolve(withBody(200, "", {}));
  });
}

/** A streamed response that the test feeds. */
export function streamed() {
  let controller!: ReadableStreamDefaultController<Uint8Array>;
  const body = new ReadableStream<Uint8Array>({
    start: (given) => void (controller = given),
    cancel: () => void (stream.isCancelled = true),
  });
  const write = (text: string) => controller.enqueue(new TextEncoder().encode(text));
  const stream = { response: new HttpResponse(200, body, {}), controller, write, isCancelled: false };
  return stream;
}
