import type { PaxosClient } from "../../client/client.ts";
import { routerOf } from "../../client/routing/router.ts";
import { lacksIpv6 } from "../../system/net/addresses.ts";
import { NetworkError, osReason } from "../../system/platform/errors.ts";
import { connectionMemory, isIntact, surplusMemory } from "./node_view.ts";
import { ConnectionLimit, countFreeDescriptors } from "./connections/connection_limit.ts";
import type { Exchange } from "./connections/exchange.ts";
import { certificateFor, HttpListener } from "./connections/listener.ts";
import { type HttpAddress, urlOf } from "./http_address.ts";
import { type HttpOptions, HttpRouter } from "./http_router.ts";

/** The HTTP server of `paxos serve`. */
export class HttpService {
  /** The URL of `options.address`; empty if there is no such address. */
  readonly url: string = "";
  readonly metricsUrl: string = "";
  readonly client: PaxosClient;
  readonly #server: HttpListener | null = null;
  readonly #metricsServer: HttpListener | null = null;
  readonly #connections: ConnectionLimit;
  readonly #options: HttpOptions;
  readonly #router: HttpRouter;

  /** Starts the service. Rejects with a `NetworkError` if it cannot listen. */
  static async start(options: HttpOptions): Promise<HttpService> {
    const router = await HttpRouter.open(options);
    try {
      return new HttpService(options, router);
    } catch (error) {
      await router.close();
      throw error;
    }
  }

  private constructor(options: HttpOptions, router: HttpRouter) {
    const { address, metricsAddress, certificate, observed } = options;
    this.#options = options;
    this.#router = router;
    this.client = router.client;
    const { host } = (address ?? metricsAddress)!;
    this.#connections = new ConnectionLimit(router.shares.connections, (atMost) => countFreeDescriptors(host, atMost));
    router.isBoundByMemory = () => this.#connections.isBoundByMemory;
    try {
      if (address) this.#server = this.#listen(address, false);
      if (metricsAddress) this.#metricsServer = this.#listen(metricsAddress, true);
    } catch (error) {
      this.#server?.close();
      throw error;
    }
    if (this.#server) {
      this.url = urlOf(this.#server.addr, certificate !== undefined);
      router.listensOn(this.#server.addr.hostname);
    }
    if (this.#metricsServer) this.metricsUrl = urlOf(this.#metricsServer.addr, false);
    router.onCheck = () => {
      if (isIntact(observed.node.state)) this.#connections.limitMemory(connectionMemory(observed));
      this.#server?.closeAbandoned();
    };
  }

  /** Whether any caller can get values at this address. */
  get servesValues(): boolean {
    return this.#router.servesValues;
  }

  /**
   * Drains in-flight requests and stops. Call it before stopping the node, so that pending writes get definite
   * outcomes.
   */
  close(): Promise<void> {
    return this.#router.close(() =>
      Promise.all([this.#server?.close(() => routerOf(this.client).drain()), this.#metricsServer?.close()])
    );
  }

  #listen({ host, port }: HttpAddress, onlyProbes: boolean): HttpListener {
    const certificate = certificateFor(this.#options.certificate, surplusMemory(this.#options.observed));
    const handler = (exchange: Exchange) => this.#router.handle(exchange, onlyProbes);
    try {
      return new HttpListener(
        { hostname: host, port },
        onlyProbes ? undefined : certificate,
        this.#connections,
        handler,
      );
    } catch (error) {
      if (error instanceof Deno.errors.NotCapable) throw error;
      if (lacksIpv6(host, error)) return this.#listen({ host: "0.0.0.0", port }, onlyProbes);
      const advice = `Give ${onlyProbes ? "--metrics" : "--http"} another address or a free port`;
      throw new NetworkError(`Cannot serve HTTP on ${host}, port ${port}: ${osReason(error)}. ${advice}.`, {
        cause: error,
      });
    }
  }
}
