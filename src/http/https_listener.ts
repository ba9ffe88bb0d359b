// `Deno.serve` cannot change its certificate, and replacing the server would drop its queued and idle connections. With
// TLS it also delays many responses by 40 ms (Nagle's algorithm). So this listener terminates TLS, and forwards the bytes
// to an internal plain server.
import { formatAddress, isIpv6 } from "../net/addresses.ts";
import { ACCEPTS_PER_TURN, BACKLOG } from "../net/connection_listener.ts";
import { secureContext, terminateTls } from "../net/tls_termination.ts";
import { isNamed } from "../platform/errors.ts";
import { type ByteStream, streamOf } from "../platform/platform.ts";
import { ConnectionLimit, freeFiles } from "./connection_limit.ts";
import { HttpListener } from "./listener.ts";
import { closeServer, text } from "./responses.ts";
import type { ServeOptions } from "./serve.ts";

const ACCEPT_RETRY_MS = 10;
/** More than any valid request. While `Deno.serve` waits for an HTTP/1 response, it buffers all further input. */
const MAX_UPLOAD_BYTES = 16_000_000;

/** The certificate of the service, as PEM. It may change at run time. */
export interface Certificate {
  /** The certificate chain. */
  readonly cert: string;
  /** Its private key. */
  readonly key: string;
  /** Whether it never changes, so that `Deno.serve` can terminate TLS itself. */
  readonly isFixed?: boolean;
}

interface Connection {
  readonly client: Deno.NetAddr;
  /** Bytes received since the last request began. */
  uploadedBytes: number;
  close(): void;
}

/** An HTTPS server that gives each new connection the current certificate, and leaves open connections alone. */
export class HttpsListener {
  readonly addr: Deno.NetAddr;
  readonly #listener: Deno.TcpListener;
  readonly #server: HttpListener;
  /** By the address that the internal server sees. */
  readonly #connections: Map<string, Connection> = new Map();
  readonly #limit: ConnectionLimit;
  readonly #forwarding: Set<Promise<unknown>> = new Set();
  readonly #connecting: Promise<unknown>[] = [];
  readonly #accepting: Promise<void>;
  #current: { readonly cert: string; readonly context: ReturnType<typeof secureContext> } | null = null;

  /** Throws if it cannot listen. */
  constructor(
    options: ServeOptions & { readonly hostname: string },
    private readonly certificate: Certificate,
    handler: Deno.ServeHandler,
    warn: (text: string) => void,
  ) {
    this.#listener = Deno.listen({ hostname: options.hostname, port: options.port ?? 0, tcpBacklog: BACKLOG });
    this.addr = this.#listener.addr;
    try {
      this.#server = new HttpListener(
        { ...options, hostname: internalHost(options.hostname) ?? options.hostname, port: 0 },
        (request, { remoteAddr, completed }) => {
          const connection = this.#connections.get(formatAddress(remoteAddr as Deno.NetAddr));
          if (connection === undefined) return text(403, `this port is internal: use HTTPS on port ${this.addr.port}`);
          connection.uploadedBytes = 0;
          this.#limit.countRequests(connection, 1);
          const finish = () => this.#limit.countRequests(connection, -1);
          completed.then(finish, finish);
          return handler(request, { remoteAddr: connection.client, completed });
        },
        warn,
      );
    } catch (error) {
      this.#listener.close();
      throw error;
    }
    this.#limit = new ConnectionLimit((atMost) => freeFiles(this.#server.addr.hostname, atMost), warn);
    this.#accepting = this.#accept();
  }

  async close(): Promise<void> {
    this.#listener.close();
    await this.#accepting;
    // The last responses are still on their way through this process.
    await closeServer({ shutdown: () => Promise.all([this.#server.close(), ...this.#forwarding]) });
    this.#limit.closeAll();
  }

  #context(): ReturnType<typeof secureContext> {
    const { cert, key } = this.certificate;
    if (this.#current?.cert !== cert) this.#current = { cert, context: secureContext(cert, key) };
    return this.#current.context;
  }

  async #accept(): Promise<void> {
    for (let count = 1;; count++) {
      if (count % ACCEPTS_PER_TURN === 0) {
        // Otherwise a burst is admitted before it has taken its descriptors, and overruns the limit.
        await Promise.allSettled(this.#connecting.splice(0));
        await new Promise((resolve) => setImmediate(resolve));
      }
      try {
        // An error ends only that connection.
        const done: Promise<unknown> = this.#forward(await this.#listener.accept())
          .catch(() => {}).then(() => this.#forwarding.delete(done));
        this.#forwarding.add(done);
      } catch (error) {
        if (isNamed(error, "BadResource", "Interrupted")) return;
        await new Promise((resolve) => setTimeout(resolve, ACCEPT_RETRY_MS));
      }
    }
  }

  async #forward(accepted: Deno.TcpConn): Promise<void> {
    using cleanup = new DisposableStack();
    const streams: ByteStream[] = [streamOf(cleanup.use(accepted))];
    const connection = {
      client: accepted.remoteAddr,
      uploadedBytes: 0,
      close: () => streams.forEach((it) => it.close()),
    };
    if (!this.#limit.admit(connection)) return;
    cleanup.defer(() => this.#limit.close(connection));
    const connecting = Deno.connect({ hostname: this.#server.addr.hostname, port: this.#server.addr.port });
    this.#connecting.push(connecting);
    const internal = await connecting;
    streams.push(streamOf(cleanup.use(internal)));
    // While the server restarts, another program could take its port and read the tokens.
    if (!this.#server.isListening) return;
    const address = formatAddress(internal.localAddr);
    this.#connections.set(address, connection);
    cleanup.defer(() => this.#connections.get(address) === connection && this.#connections.delete(address));
    await terminateTls(streams[0]!, streams[1]!, this.#context(), {
      allows: (bytes) => (connection.uploadedBytes += bytes) <= MAX_UPLOAD_BYTES,
      end: () => internal.closeWrite().catch(() => {}),
    });
  }
}

/** Where the internal server of a service on `host` can listen, preferably on loopback. `--allow-net` may leave nothing. */
export function internalHost(host: string): string | undefined {
  return ["127.0.0.1", host].find((host) =>
    Deno.permissions.querySync({ name: "net", host: isIpv6(host) ? `[${host}]` : host }).state === "granted"
  );
}
