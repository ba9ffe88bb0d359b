import type { LocalNode } from "../../client/api/local_node.ts";
import { PaxosClient } from "../../client/client.ts";
import { type ClusterConfiguration, nodeAddress } from "../../system/config/configuration.ts";
import { isLoopback, literal } from "../../system/net/addresses.ts";
import type { Clocks } from "../../system/platform/clock.ts";
import type { TokenSource } from "../../system/security/token.ts";
import { Access, type Route } from "./access/access.ts";
import type { Audit } from "./access/audit.ts";
import { bearerOf, Gate, NO_TOKENS } from "./access/gate.ts";
import { TokenLimits } from "./access/token_limits.ts";
import { admit } from "./admission.ts";
import type { Certificate, Exchange } from "./connections/exchange.ts";
import { crossSiteRefusal, protectInBrowser } from "./cross_site.ts";
import type { HttpAddress } from "./http_address.ts";
import { LongPolls } from "./long_polls.ts";
import { Monitoring, type MonitoringOptions } from "./monitoring.ts";
import { awaitRetry, type NodeView } from "./node_view.ts";
import { PauseDetector } from "./pause_detector.ts";
import { CHECK_INTERVAL_MS, QuorumMonitor } from "./quorum_monitor.ts";
import { type RequestTarget, targetOf } from "./request_target.ts";
import { type HttpRequest, RequestError, type RequestHeaders, responseTo } from "./requests.ts";
import { HttpResponse, text } from "./responses.ts";
import { type Handlers, pathsFor, type RouteEntry, routeOf } from "./routes.ts";
import { createShares, MONITORING, OTHERS, type Shares } from "./shares.ts";
import type { StoreOptions } from "./store.ts";
import type { UiFiles } from "./ui_route.ts";
import { ValueService } from "./value_service.ts";

/** Serves the store in another system's API, under `/v1/`. */
export interface Adapter {
  readonly route: Route;
  /** Returns the token, if the client has sent it in that API's own way. */
  readonly tokenOf: (headers: RequestHeaders, url: RequestTarget) => string | null;
  /** Rewrites every response, including refusals. */
  readonly translate: (response: HttpResponse) => HttpResponse;
}

export interface HttpOptions extends MonitoringOptions {
  /** Where to serve all routes. */
  readonly address: HttpAddress | null;
  /** Where to serve only metrics and health, without TLS. */
  readonly metricsAddress?: HttpAddress | null;
  readonly configuration: ClusterConfiguration;
  /** Whether other hosts are served like this one, without TLS or a token. */
  readonly trustsNetwork?: boolean;
  /** Additional names accepted in the Host header. */
  readonly hosts?: readonly string[];
  /** Enables TLS. */
  readonly certificate?: Certificate | undefined;
  /** With a secret, everything but the probes and the files of the page needs one of these tokens. */
  readonly tokens?: TokenSource | undefined;
  /** Receives each write and refusal. */
  readonly audit?: Audit | undefined;
  /** Whether links are relative even if no proxy announces a path. Some clients append a link to the node's address. */
  readonly hasRelativeLinks?: boolean;
  readonly adapter?: Adapter;
  readonly ui?: UiFiles;
  /** The clocks that reveal a pause of the process. */
  readonly clocks?: Clocks;
}

/** Answers the requests of one node, whichever server has received them. */
export class HttpRouter {
  readonly shares: Shares;
  /** Called periodically, for the server's own checks. */
  onCheck: () => void = () => {};
  isBoundByMemory: () => boolean = () => false;
  #isLocal = false;
  readonly #options: HttpOptions;
  readonly #hosts: readonly string[];
  readonly #gate: Gate;
  #requestCount = 0;
  readonly #store: StoreOptions;
  readonly #handlers: Handlers;
  readonly #pauseDetector: PauseDetector;
  readonly #onStale = (): void => awaitRetry(this.#options.observed.node);
  readonly #quorumTimer: ReturnType<typeof setInterval>;
  readonly #stopping: AbortController = new AbortController();

  static async open(options: HttpOptions): Promise<HttpRouter> {
    const { configuration, name, observed } = options;
    const localNode: LocalNode = {
      name,
      isInTouch: () => observed.node.execution.health.isInTouch,
      connect: (receive) => observed.connect(receive),
    };
    return new HttpRouter(options, await openOwnClient(configuration, localNode, observed.hostname));
  }

  private constructor(options: HttpOptions, readonly client: PaxosClient) {
    const { feed, address, name, configuration, certificate, audit, observed } = options;
    const hasSecret = configuration.secretFile !== undefined;
    const tokens = options.tokens ?? (hasSecret ? NO_TOKENS : undefined);
    const node: NodeView = observed.node;
    this.#options = options;
    this.#pauseDetector = new PauseDetector(options.clocks);
    const addresses = [...address ? [address] : [], ...configuration.nodes.values()];
    this.#hosts = [...addresses.map(({ host }) => host), ...options.hosts ?? []];
    const stopping = this.#stopping.signal;
    const quorum = new QuorumMonitor(node, client, stopping);
    const { execution: { refusals } } = observed.node;
    const shares = this.shares = createShares(name, refusals, () => this.isBoundByMemory());
    const limits = options.tokens ? new TokenLimits(node, options.tokens, refusals) : null;
    this.#store = {
      client,
      name,
      node,
      polls: new LongPolls(node, quorum, stopping, shares.polls),
      shares,
      quorum,
      stopping,
      arrivals: { total: () => observed.traffic.received + this.#requestCount, perRead: () => node.peers.length },
    };
    this.#handlers = {
      values: new ValueService(this.#store),
      monitoring: new Monitoring(options, client, shares, limits, hasSecret),
      stopping,
      ui: options.ui,
    };
    feed.isRestoring = () => node.state.store.contents.closedRanges.length > 0;
    feed.extraFields = () => {
      const { master, leaseRemainingMs } = node.leaseStatus();
      return { nodes: node.state.members.names, master, lease_remaining_ms: leaseRemainingMs };
    };
    const isLocal = (): boolean => this.#isLocal;
    this.#gate = new Gate(this.#store, {
      ...{ isEncrypted: certificate !== undefined, tokens, limits, audit },
      get isLocal() {
        return isLocal();
      },
    });
    this.#quorumTimer = setInterval(() => {
      this.onCheck();
      limits?.review();
      quorum.check(feed.showsMessages);
      feed.reportQuorum(!quorum.isCutOff);
    }, CHECK_INTERVAL_MS);
  }

  /** Takes the IP address at which the routes are served. Until then, it is assumed that other hosts reach them. */
  listensOn(hostname: string): void {
    this.#isLocal = this.#options.trustsNetwork || isLoopback(hostname);
  }

  /** Whether any caller can get values at this address. */
  get servesValues(): boolean {
    return this.#gate.closedBecause === null;
  }

  /** Ends the long polls and streams, waits for `closeServers`, and then closes the client. */
  async close(closeServers: () => unknown = () => {}): Promise<void> {
    if (this.#stopping.signal.aborted) return;
    this.#stopping.abort();
    clearInterval(this.#quorumTimer);
    this.#pauseDetector.close();
    this.#options.feed.close();
    await closeServers();
    this.#gate.rules.limits?.close();
    this.client.close();
  }

  /** With `onlyProbes`, it serves only metrics and health. It never rejects. */
  handle(request: Exchange, onlyProbes: boolean): Promise<HttpResponse> {
    const { headers } = request;
    const url = targetOf(request);
    const startedAtMs = performance.now();
    const { tokens, audit, certificate, hasRelativeLinks } = this.#options;
    const adapter = url.pathname.startsWith("/v1/") ? this.#options.adapter : undefined;
    const from = audit ? request.carrier.link.address.hostname : null;
    // A browser is led from the root to the page. Other clients get the list of routes.
    const path = url.pathname === "/" && headers.get("accept")?.includes("text/html") ? "/ui" : url.pathname;
    const entry: RouteEntry | undefined = adapter ? { answer: adapter.route } : routeOf(path);
    // The metrics address has no TLS, so it takes no token.
    const secret = tokens && !onlyProbes ? adapter?.tokenOf(headers, url) ?? bearerOf(headers) : null;
    // Health probes count as a separate user. Otherwise one application's leak could starve them, and a load balancer
    // would drop the node.
    const name = entry?.audience === "probe" || onlyProbes ? null : this.#gate.identify(secret)?.name;
    request.user = name ?? (entry?.audience === undefined ? OTHERS : MONITORING);
    const route = () => {
      // Skip the check at the metrics address: probes may use any host name, and it serves nothing that another site
      // could misuse.
      const refusal = onlyProbes ? null : crossSiteRefusal(request, path, this.#hosts, certificate?.names);
      if (refusal !== null) return text(403, refusal);
      if (entry === undefined || (onlyProbes && entry.audience !== "probe")) {
        return text(404, `there is no ${url.pathname} here, but ${pathsFor(onlyProbes)}`);
      }
      const caller = {
        secret,
        from,
        path: url.pathname,
        mayBeStale: this.#pauseDetector.hasStaleRequests,
        onStale: this.#onStale,
        requester: request,
      };
      return this.#answer(entry, new Access(this.#gate, caller), request, url);
    };
    const finish = (given: HttpResponse) => {
      const response = adapter?.translate(given) ?? given;
      protectInBrowser(headers, response);
      if (hasRelativeLinks || headers.get("x-forwarded-prefix")) makeLinksRelative(response, url.pathname);
      this.#handlers.monitoring.requests.add(request.method, url, response.status, performance.now() - startedAtMs);
      return response;
    };
    // An error affects only the request that caused it.
    const fail = (error: unknown) =>
      finish(error instanceof RequestError ? responseTo(error) : text(500, "this request has failed"));
    this.#requestCount++;
    return admit(this.#store.shares, request, route).then(finish).catch(fail);
  }

  /** Not async: thousands of long polls may be pending, and each `await` would keep a frame in memory. */
  #answer(
    entry: RouteEntry,
    access: Access,
    request: HttpRequest,
    url: RequestTarget,
  ): HttpResponse | Promise<HttpResponse> {
    const { audience, isReadOnly, answer } = entry;
    if (isReadOnly && request.method !== "GET" && request.method !== "HEAD") {
      return text(405, `${url.pathname} is read-only: use GET`, { allow: "GET, HEAD" });
    }
    if (audience === "public" || audience === "probe") return answer(access, request, url, this.#handlers);
    if (audience === "monitor") access.authenticate();
    else access.cluster();
    const response = answer(access, request, url, this.#handlers);
    if (this.#options.tokens === undefined || response instanceof HttpResponse) return response;
    // Sending the refusal aborts the request's signal, which ends its long poll.
    return new Promise((resolve, reject) => response.then(resolve, reject).then(access.onRevoked(reject)));
  }
}

/**
 * Makes `Link` and `Location` relative (RFC 3986, section 5.2), so that they survive a proxy which adds a path of its
 * own.
 */
export function makeLinksRelative({ headers }: HttpResponse, requestPath: string): void {
  // The client resolves `.` and `..` in its own path too.
  const depth = new URL(`path://node/${requestPath.slice(1)}`).pathname.split("/").length - 2;
  const root = "../".repeat(depth) || "./";
  for (const name of ["link", "location"]) {
    const link = headers.get(name);
    if (link !== undefined) headers.set(name, link.replace(/^(<?)\//, `$1${root}`));
  }
}

/**
 * Opens the client through which the HTTP service asks its node and the others. It never waits for DNS, which would
 * hold up the health checks and a shutdown. With host names, its socket is therefore of the kind that the node has at
 * `hostname`.
 */
function openOwnClient(
  configuration: ClusterConfiguration,
  localNode: LocalNode,
  hostname: string,
): Promise<PaxosClient> {
  const { cluster, secretFile } = configuration;
  const { name } = localNode;
  // Listing the local node first makes the client prefer it.
  const nodes = { [name]: nodeAddress(configuration, name), ...Object.fromEntries(configuration.nodes) };
  const needsDns = Object.values(nodes).some(({ host }) => literal(host) === null);
  const local = needsDns ? { ...localNode, hostname } : localNode;
  return PaxosClient.open({ cluster, nodes, secretFile, localNode: local, isShared: true });
}
