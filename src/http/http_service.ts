import type { PaxosClient } from "../client/client.ts";
import type { LocalNode } from "../client/local_node.ts";
import type { StatusResult } from "../protocol/requests.ts";
import { isIpv6, isLoopback } from "../net/addresses.ts";
import type { ClusterConfiguration } from "../config/configuration.ts";
import { BACKLOG } from "../net/connection_listener.ts";
import { NetworkError, osReason } from "../platform/errors.ts";
import { type AccessRules, type Certificate, readRefusal, tokenRefusal, writeRefusal } from "./access.ts";
import { changesRoute } from "./changes_route.ts";
import { DirectReads } from "./direct_reads.ts";
import type { EventFeed } from "./event_feed.ts";
import { stateFields } from "./event_json.ts";
import { Health } from "./health.ts";
import { statusToJson } from "./json.ts";
import { metricsText, metricsType } from "./metrics.ts";
import { defaultValueOf, type NodeView, type ServerView, stateOf } from "./node_view.ts";
import { openOwnClient } from "./own_client.ts";
import { RequestCounts } from "./request_counts.ts";
import { HEADERS, json, text, TRY_AGAIN } from "./responses.ts";
import { PauseDetector } from "./pause_detector.ts";
import { crossSiteRefusal, protectInBrowser } from "./cross_site.ts";
import type { Clocks } from "../platform/clock.ts";
import { ValueService } from "./value_service.ts";
import { LongPolls } from "./long_polls.ts";
import { CHECK_INTERVAL_MS, QuorumMonitor } from "./quorum_monitor.ts";
import { Admission } from "./admission.ts";
import { HttpListener } from "./listener.ts";
import { type RequestTarget, targetOf } from "./request_target.ts";
import { responseTo } from "./requests.ts";
import { type Route, type StoreOptions, TIMEOUT_MS } from "./store.ts";
import { leaseRoute, prefixRoute, transactionRoute } from "./store_routes.ts";

/** Serves the store in another system's API, under `/v1/`. */
export interface Adapter {
  readonly route: Route;
  /** Returns the token, if the client has sent it in that API's own way. */
  readonly tokenOf: (headers: Headers, url: RequestTarget) => string | null;
  /** Rewrites every response, including refusals. */
  readonly translate: (response: Response) => Response;
}

/** An address to listen on. */
export interface HttpAddress {
  /** An IP address or a host name, without brackets. */
  readonly host: string;
  /** The port. 0 means any free port. */
  readonly port: number;
}

export interface HttpOptions {
  readonly address: HttpAddress;
  /** The node's name. */
  readonly name: string;
  readonly configuration: ClusterConfiguration;
  readonly observed: ServerView;
  readonly feed: EventFeed;
  /** Whether clients without a token may write values. */
  readonly mayWrite: boolean;
  /** Additional names accepted in the Host header. */
  readonly hosts?: readonly string[];
  /** Enables TLS. */
  readonly certificate?: Certificate;
  /** The bearer token required to read and write values. */
  readonly token?: string;
  readonly adapter?: Adapter;
  /** The clocks that reveal a pause of the process. */
  readonly clocks?: Clocks;
  readonly warn?: (text: string) => void;
}

const PATHS =
  "/value, /values, /values/NAME, /changes, /txn, /leases, /metrics, /healthz, /livez, /readyz, /status, /events";

/** Serves `/metrics`, `/healthz`, `/status`, `/events` and the values. */
export class HttpService {
  readonly url: string;
  readonly #server: HttpListener;
  readonly #admission: Admission = new Admission();
  readonly #options: HttpOptions;
  readonly #hosts: readonly string[];
  readonly #access: AccessRules;
  readonly #store: StoreOptions;
  readonly #values: ValueService;
  readonly #health: Health;
  readonly #requests: RequestCounts = new RequestCounts();
  readonly #pauseDetector: PauseDetector;
  readonly #quorumTimer: ReturnType<typeof setInterval>;
  readonly #stopping: AbortController = new AbortController();

  /** Starts the service. Rejects with a `NetworkError` if it cannot listen. */
  static async start(options: HttpOptions): Promise<HttpService> {
    const { configuration, name, observed, feed } = options;
    const localNode: LocalNode = {
      name,
      isInTouch: () => observed.node.health.isInTouch,
      connect: (receive) => observed.connect(receive),
    };
    const client = await openOwnClient(configuration, localNode, feed.listensOn);
    try {
      return new HttpService(options, client, localNode);
    } catch (error) {
      client.close();
      throw error;
    }
  }

  private constructor(options: HttpOptions, readonly client: PaxosClient, localNode: LocalNode) {
    const { feed, address: { host, port }, name, configuration, certificate, token } = options;
    const node: NodeView = options.observed.node;
    this.#options = options;
    this.#pauseDetector = new PauseDetector(options.clocks);
    this.#hosts = [host, ...options.hosts ?? [], ...Array.from(configuration.nodes.values(), ({ host }) => host)];
    const stopping = this.#stopping.signal;
    const quorum = new QuorumMonitor(node, client, stopping);
    this.#store = {
      client,
      reads: new DirectReads(localNode, client, TIMEOUT_MS),
      name,
      node,
      polls: new LongPolls(node, quorum, stopping),
      quorum,
      stopping,
    };
    this.#values = new ValueService(this.#store);
    this.#health = new Health(client, name);
    feed.extraFields = () => {
      const { master, leaseRemainingMs } = node.leaseStatus();
      return { nodes: node.state.members.names, master, lease_remaining_ms: leaseRemainingMs };
    };
    try {
      this.#server = new HttpListener(
        // An error affects only the request that caused it.
        {
          hostname: host,
          port,
          tcpBacklog: BACKLOG,
          ...certificate,
          onListen: () => {},
          onError: () => text(500, "this request has failed"),
        },
        (request, info) => this.#handle(request, info),
        options.warn ?? (() => {}),
      );
    } catch (error) {
      this.#pauseDetector.close();
      if (error instanceof Deno.errors.NotCapable) throw error;
      throw new NetworkError(
        `Cannot serve HTTP on ${host}, port ${port}: ${osReason(error)}. Give --http another address or a free port.`,
        { cause: error },
      );
    }
    const { hostname, port: bound } = this.#server.addr;
    const isEncrypted = certificate !== undefined;
    this.url = `${isEncrypted ? "https" : "http"}://${isIpv6(hostname) ? `[${hostname}]` : hostname}:${bound}`;
    this.#access = { isLocal: isLoopback(hostname), isEncrypted, token: token ?? null, mayWrite: options.mayWrite };
    this.#quorumTimer = setInterval(() => {
      quorum.check(feed.showsMessages);
      feed.reportQuorum(!quorum.isCutOff);
    }, CHECK_INTERVAL_MS);
  }

  /** Drains in-flight requests and stops. Call it before stopping the node, so that pending writes get definite outcomes. */
  async close(): Promise<void> {
    if (this.#stopping.signal.aborted) return;
    this.#stopping.abort();
    clearInterval(this.#quorumTimer);
    this.#pauseDetector.close();
    this.#options.feed.close();
    await this.#server.close();
    this.#store.reads.close();
    this.client.close();
  }

  #handle(request: Request, info: Deno.ServeHandlerInfo): Promise<Response> {
    const [url, startedAtMs] = [targetOf(request), performance.now()];
    const adapter = url.pathname.startsWith("/v1/") ? this.#options.adapter : undefined;
    const finish = (given: Response) => {
      const response = adapter?.translate(given) ?? given;
      protectInBrowser(request.headers, response);
      this.#requests.add(request.method, url, response.status, performance.now() - startedAtMs);
      return response;
    };
    return this.#admission.handle(request, info, () => this.#route(request, url, adapter))
      .then(finish, (error) => finish(responseTo(error)));
  }

  #route(request: Request, url: RequestTarget, adapter: Adapter | undefined): Response | Promise<Response> {
    const refusal = crossSiteRefusal(request.headers, this.#hosts, request.url);
    if (refusal !== null) return text(403, refusal);
    const route = adapter?.route ?? this.#storeRoute(url);
    if (route === null) return this.#monitor(request, url);
    const token = this.#access.token === null ? null : adapter?.tokenOf(request.headers, url) ?? null;
    return this.#answer(route, request, url, token);
  }

  async #monitor(request: Request, { pathname }: RequestTarget): Promise<Response> {
    if (request.method !== "GET" && request.method !== "HEAD" && PATHS.split(", ").includes(pathname)) {
      return text(405, `${pathname} is read-only: use GET`, { allow: "GET, HEAD" });
    }
    const showsValues = pathname === "/status" || pathname === "/events";
    const unauthorized = showsValues ? tokenRefusal(this.#access.token, request.headers) : null;
    if (unauthorized !== null) return unauthorized;
    switch (pathname) {
      case "/metrics":
        return await this.#metrics(request.headers);
      case "/status":
        return this.#status(await this.#health.status());
      case "/healthz":
        return await this.#health.healthz();
      case "/livez":
        return await this.#health.livez();
      case "/readyz":
        return await this.#health.readyz(this.#stopping.signal.aborted);
      case "/events":
        return this.#events(request.method);
      default:
        return text(404, `there is no ${pathname} here, but ${PATHS}`);
    }
  }

  #storeRoute({ pathname, searchParams }: RequestTarget): Route | null {
    if (pathname === "/changes") return changesRoute;
    if (pathname === "/txn") return transactionRoute;
    if (pathname === "/leases" || pathname.startsWith("/leases/")) return leaseRoute;
    if (pathname === "/values" && searchParams.has("prefix")) return prefixRoute;
    return /^\/values?(\/|$)/.test(pathname)
      ? (_, request, url, refusal) => this.#values.answer(request, url, refusal)
      : null;
  }

  /** Not async: thousands of long polls may be pending, and each `await` would keep a frame in memory. */
  #answer(route: Route, request: Request, url: RequestTarget, token: string | null): Response | Promise<Response> {
    const refusal = readRefusal(this.#access, request.headers, token);
    if (refusal !== null) return refusal;
    const mayBeStale = this.#pauseDetector.hasStaleRequests;
    const staleRefusal = mayBeStale ? text(503, "this node was paused, so the request may be stale", TRY_AGAIN) : null;
    return route(this.#store, request, url, writeRefusal(this.#access) ?? staleRefusal);
  }

  async #metrics(headers: Headers): Promise<Response> {
    const { observed: { traffic }, name, feed: { counts } } = this.#options;
    const type = metricsType(headers.get("accept"));
    const status = await this.#health.status();
    return text(200, metricsText({ name, status, counts, traffic, requests: this.#requests }, type), {
      "content-type": type,
    });
  }

  #status(status: StatusResult | null): Response {
    const { observed, name } = this.#options;
    return json(status === null ? 503 : 200, statusToJson(name, status, defaultValueOf(observed)));
  }

  #events(method: string): Response {
    const { feed, observed } = this.#options;
    // nginx would hold events back until its buffer is full.
    const headers = { ...HEADERS, "content-type": "text/event-stream", "x-accel-buffering": "no" };
    if (method === "HEAD") return new Response(null, { headers });
    const stream = feed.open(stateFields(stateOf(observed)));
    if (stream === null) return text(503, "too many clients are reading /events", TRY_AGAIN);
    return new Response(stream.pipeThrough(new TextEncoderStream()), { headers });
  }
}
