// Accepts connections, and serves HTTP/1.1 or HTTP/2 on them, with or without TLS.
import { within } from "../../../system/platform/within.ts";
import { ACCEPTS_PER_TURN, BACKLOG } from "../../../system/net/connection_listener.ts";
import { ALPN_PROTOCOLS, secureContext, type SecureStream, terminateTls } from "../../../system/net/tls_termination.ts";
import { isNamed, isOutOfDescriptors } from "../../../system/platform/errors.ts";
import { streamOf } from "../../../system/platform/deno_streams.ts";
import { type Admitted, type ConnectionLimit, openFileLimit } from "./connection_limit.ts";
import type { Certificate, Handler } from "./exchange.ts";
import { Http1Connection } from "./http1.ts";
import { serveHttp2 } from "./http2.ts";

const RETRY_MS = 10;
/** How long `close` waits for the requests in progress. */
const DRAIN_TIMEOUT_MS = 1000;
/** How long it then waits for the responses to slower calls to be sent. */
const RESPONSE_TIMEOUT_MS = 100;
/** The memory of a connection with a long poll, and what HTTP/2 adds. `deno task bench connections` measures it. */
const BYTES = { plain: 18_000, tls: 46_000, fixedTls: 25_000, http2: 22_000 } as const;
/** The time after which Linux begins to send keepalive probes. */
const MAX_IDLE_MS = 2 * 3_600_000;

/**
 * Keeps a certificate fixed only if the host may need the memory that this saves. `Deno.listenTls` sends each record by
 * itself and cannot turn Nagle's algorithm off, so the end of a response can wait 40 ms for an acknowledgement.
 */
export function certificateFor(
  given: Certificate | undefined,
  surplusBytes: number,
  maxConnections: () => number = openFileLimit,
): Certificate | undefined {
  if (!given?.isFixed || surplusBytes < maxConnections() * (BYTES.tls + BYTES.http2)) return given;
  return { cert: given.cert, key: given.key };
}

export class HttpListener {
  readonly addr: Deno.NetAddr;
  readonly #listener: Deno.TcpListener | Deno.TlsListener;
  /** Each promise resolves when its connection has been closed. */
  readonly #connections = new Map<Admitted, Promise<void>>();
  readonly #accepting: Promise<void>;
  #current: { readonly cert: string; readonly context: ReturnType<typeof secureContext> } | null = null;
  #isClosed = false;

  /** Throws if it cannot listen. */
  constructor(
    address: { readonly hostname: string; readonly port: number },
    private readonly certificate: Certificate | undefined,
    private readonly limit: ConnectionLimit,
    private readonly handler: Handler,
  ) {
    const options = { ...address, tcpBacklog: BACKLOG };
    this.#listener = certificate?.isFixed
      ? Deno.listenTls({ ...options, cert: certificate.cert, key: certificate.key, alpnProtocols: ALPN_PROTOCOLS })
      : Deno.listen(options);
    this.addr = this.#listener.addr;
    this.#accepting = this.#accept();
  }

  async close(finishCalls?: () => Promise<void>): Promise<void> {
    this.#isClosed = true;
    this.#listener.close();
    await this.#accepting;
    for (const link of this.#connections.keys()) link.drain();
    const closed = Promise.all(this.#connections.values());
    if (await within(DRAIN_TIMEOUT_MS, closed) === undefined && finishCalls) {
      // A slow client may be cut off, but one that waits for the cluster must learn its outcome.
      await finishCalls();
      await within(RESPONSE_TIMEOUT_MS, closed);
    }
    for (const link of this.#connections.keys()) link.evict();
  }

  /** Stands in for TCP keepalive, which `Deno.listenTls` lacks. Must be called periodically. */
  closeAbandoned(nowMs: number = performance.now()): void {
    if (!this.certificate?.isFixed) return;
    for (const link of this.#connections.keys()) if (nowMs - link.idleSinceMs > MAX_IDLE_MS) link.evict();
  }

  async #accept(): Promise<void> {
    const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    for (let count = 1; !this.#isClosed; count++) {
      // Unlike `setImmediate`, a timer lets the runtime serve its other sockets.
      if (count % (2 * ACCEPTS_PER_TURN) === 0) await new Promise((resolve) => setTimeout(resolve));
      try {
        const accepted = await this.#listener.accept();
        while (!this.limit.reserveSlot() && !this.#isClosed) await pause();
        this.#open(accepted);
      } catch (error) {
        if (isNamed(error, "BadResource", "Interrupted")) return;
        // Any error other than a lack of descriptors means that the client has already disconnected.
        if (!isOutOfDescriptors(error)) continue;
        this.limit.reserveSlot();
        await pause();
      }
    }
  }

  #open(accepted: Deno.TcpConn | Deno.TlsConn): void {
    const raw = streamOf(accepted);
    let secure: SecureStream | null = null;
    const link = this.limit.admit(raw.address, () => (secure ?? raw).close());
    link.charge(!this.certificate ? BYTES.plain : this.certificate.isFixed ? BYTES.fixedTls : BYTES.tls);
    const serve = async (): Promise<void> => {
      if (this.certificate && !this.certificate.isFixed) secure = await terminateTls(raw, this.#secureContext());
      const input = await new Http1Connection(secure ?? raw, link, this.handler).run();
      if (input !== null) {
        link.charge(BYTES.http2);
        await serveHttp2(secure ?? raw, input, link, this.handler);
      }
      // Without the closing alert of TLS, clients report a truncated response.
      if (secure !== null) await secure.end();
      else if (this.certificate) await accepted.closeWrite();
    };
    const close = (): void => {
      link.evict();
      this.#connections.delete(link);
      // Gives the read buffer back to the budget that all connections share.
      raw.input[Symbol.asyncIterator]().return?.();
    };
    // An error ends only that connection.
    this.#connections.set(link, serve().then(close, close));
  }

  #secureContext(): ReturnType<typeof secureContext> {
    const { cert, key } = this.certificate!;
    if (this.#current?.cert !== cert) this.#current = { cert, context: secureContext(cert, key) };
    return this.#current.context;
  }
}
