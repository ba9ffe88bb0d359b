// `Deno.serve` cannot change its certificate, and replacing the server would drop its queued and idle connections. With
// TLS it also delays many responses by 40 ms (Nagle's algorithm). So this listener terminates TLS, and forwards the bytes
// to an internal plain server.
import { formatAddress } from "../net/addresses.ts";
import { ACCEPTS_PER_TURN, BACKLOG } from "../net/connection_listener.ts";
import { secureContext, terminateTls } from "../net/tls_termination.ts";
import { isNamed, isOutOfDescriptors } from "../platform/errors.ts";
import { type ByteStream, streamOf } from "../platform/platform.ts";
import { HttpListener } from "./listener.ts";
import { closeServer, text } from "./responses.ts";
import type { ServeOptions } from "./serve.ts";

const ACCEPT_RETRY_MS = 10;

/** The certificate of the service, as PEM. Both fields may change at run time. */
export interface Certificate {
  /** The certificate chain. */
  readonly cert: string;
  /** Its private key. */
  readonly key: string;
}

/** An HTTPS server that gives each new connection the current certificate, and leaves open connections alone. */
export class HttpsListener {
  readonly addr: Deno.NetAddr;
  readonly #listener: Deno.TcpListener;
  readonly #server: HttpListener;
  /** The clients' addresses, by the address that the internal server sees. */
  readonly #clients: Map<string, Deno.NetAddr> = new Map();
  /** Both ends of every connection. */
  readonly #streams: Set<ByteStream> = new Set();
  readonly #forwarding: Set<Promise<unknown>> = new Set();
  readonly #accepting: Promise<void>;
  #current: { readonly cert: string; readonly context: ReturnType<typeof secureContext> } | null = null;

  /** Throws if it cannot listen. */
  constructor(
    options: ServeOptions & { readonly hostname: string },
    private readonly certificate: Certificate,
    handler: Deno.ServeHandler,
    private readonly warn: (text: string) => void,
  ) {
    this.#listener = Deno.listen({ hostname: options.hostname, port: options.port ?? 0, tcpBacklog: BACKLOG });
    this.addr = this.#listener.addr;
    try {
      this.#context();
      this.#server = new HttpListener(
        { ...options, hostname: internalHost(options.hostname), port: 0 },
        (request, info) => {
          const client = this.#clients.get(formatAddress(info.remoteAddr as Deno.NetAddr));
          if (client === undefined) return text(403, `this port is internal: use HTTPS on port ${this.addr.port}`);
          return handler(request, new ForwardedInfo(client, info));
        },
        warn,
      );
    } catch (error) {
      this.#listener.close();
      throw error;
    }
    this.#accepting = this.#accept();
  }

  async close(): Promise<void> {
    this.#listener.close();
    await this.#accepting;
    // The last responses are still on their way through this process.
    await closeServer({ shutdown: () => Promise.all([this.#server.close(), ...this.#forwarding]) });
    this.#dropConnections();
  }

  #context(): ReturnType<typeof secureContext> {
    const { cert, key } = this.certificate;
    if (this.#current?.cert !== cert) this.#current = { cert, context: secureContext(cert, key) };
    return this.#current.context;
  }

  async #accept(): Promise<void> {
    for (let count = 1;; count++) {
      if (count % ACCEPTS_PER_TURN === 0) await new Promise((resolve) => setImmediate(resolve));
      try {
        const done: Promise<unknown> = this.#forward(await this.#listener.accept())
          .catch((error) => this.#onError(error)).then(() => this.#forwarding.delete(done));
        this.#forwarding.add(done);
      } catch (error) {
        if (isNamed(error, "BadResource", "Interrupted")) return;
        this.#onError(error);
        await new Promise((resolve) => setTimeout(resolve, ACCEPT_RETRY_MS));
      }
    }
  }

  async #forward(accepted: Deno.TcpConn): Promise<void> {
    using cleanup = new DisposableStack();
    const track = (connection: Deno.TcpConn): ByteStream => {
      const stream = streamOf(cleanup.use(connection));
      this.#streams.add(stream);
      return cleanup.adopt(stream, () => this.#streams.delete(stream));
    };
    const client = track(accepted);
    const connection = await Deno.connect({ hostname: this.#server.addr.hostname, port: this.#server.addr.port });
    const [server, address] = [track(connection), formatAddress(connection.localAddr)];
    // While the server restarts, another program could take its port and read the tokens.
    if (!this.#server.isListening) return;
    const { remoteAddr } = accepted;
    this.#clients.set(address, remoteAddr);
    cleanup.defer(() => this.#clients.get(address) === remoteAddr && this.#clients.delete(address));
    await terminateTls(client, server, this.#context(), () => connection.closeWrite().catch(() => {}));
  }

  /** Other errors concern one connection. Without descriptors, the node could not open its files or reach its peers. */
  #onError(error: unknown): void {
    if (!isOutOfDescriptors(error) || this.#streams.size === 0) return;
    this.warn("HTTPS drops its connections, which take three open files each. Raise the limit (LimitNOFILE=)");
    this.#dropConnections();
  }

  #dropConnections(): void {
    for (const stream of this.#streams) stream.close();
    this.#streams.clear();
  }
}

/** Where the internal server of a service on `host` listens: on loopback, unless `--allow-net` leaves that out. */
export function internalHost(host: string): string {
  const isAllowed = Deno.permissions.querySync({ name: "net", host: "127.0.0.1" }).state === "granted";
  return isAllowed ? "127.0.0.1" : host;
}

class ForwardedInfo implements Deno.ServeHandlerInfo {
  constructor(readonly remoteAddr: Deno.NetAddr, private readonly info: Deno.ServeHandlerInfo) {}

  /** Deno creates this promise on first use, and its rejection must then be handled. */
  get completed(): Promise<void> {
    return this.info.completed;
  }
}
