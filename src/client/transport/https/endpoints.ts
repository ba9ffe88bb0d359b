import type { HttpAccess } from "../../../system/config/configuration.ts";
import { ConfigurationError } from "../../../system/platform/errors.ts";
import { RELOAD_INTERVAL_MS } from "../../../system/security/secret_file.ts";
import type { RelayReply } from "../../../protocol/wire/relay.ts";
import type { NodeList } from "../../routing/cluster_tracker.ts";
import { checkedUrl, type Credentials, credentialsOf } from "./credentials.ts";
import { type Failure, type Post, Poster } from "./poster.ts";

/** How long a probe may take, and how often an address that has failed gets one. */
const PROBE_MS = 2000;
const PROBE = JSON.stringify({ operation: "status", reach: false, requestId: "-" });

export interface Endpoint {
  readonly url: string;
  /** The node that has last answered here. Behind a load balancer it varies, and a wrong guess costs only a hop. */
  node: string | null;
  heardAtMs: number;
  /** Why the last request has failed. */
  failure: Failure | null;
  probe?: AbortController;
}

/**
 * Knows which URLs work, and which node is at each. Until one has answered, the URLs stand in for the names of the
 * nodes.
 */
export class Endpoints {
  readonly urls: readonly string[];
  readableKey: string | undefined;
  #rights: string | undefined;
  readonly #all: readonly Endpoint[];
  readonly #credentials: Credentials;
  readonly #poster = new Poster();
  /**
   * Probes the failed addresses periodically. The timer also keeps the process alive while calls wait without a
   * connection.
   */
  readonly #probeTimer: ReturnType<typeof setInterval>;
  #isInUse = false;

  /** Waits for the first answer. Without one, throws a `ConfigurationError` if waiting longer would hardly help. */
  static async open(access: HttpAccess, nodes: NodeList): Promise<Endpoints> {
    const endpoints = new Endpoints(access, await credentialsOf(access), nodes);
    const failures: Failure[] = await Promise.any(endpoints.#all.map(async (endpoint) => {
      const result = await endpoints.#probe(endpoint);
      return "via" in result ? [] : Promise.reject(result);
    })).catch(({ errors }) => errors);
    const mistake = failures.find(({ kind }) => kind !== "lost");
    if (mistake === undefined) return endpoints;
    endpoints.close();
    throw new ConfigurationError(`Cannot use the cluster: ${mistake.reason}.`);
  }

  private constructor(access: HttpAccess, credentials: Credentials, private readonly nodes: NodeList) {
    if (!Array.isArray(access.urls) || access.urls.length === 0) {
      throw new ConfigurationError(
        'The client has no addresses: give it nodes, or urls such as ["https://HOST:PORT"].',
      );
    }
    this.urls = [...new Set(access.urls.map(checkedUrl))];
    this.#all = this.urls.map((url) => ({ url, node: null, heardAtMs: 0, failure: null }));
    this.#credentials = credentials;
    nodes.replace([], this.urls);
    this.#probeTimer = setInterval(() => {
      for (const endpoint of this.#all) {
        endpoint.probe?.abort();
        if (this.#isInUse && endpoint.failure !== null) this.#probe(endpoint);
      }
      this.#isInUse = false;
      this.#poster.closeIdle();
    }, PROBE_MS);
  }

  /** Why no address works; `null` if one does. */
  get problem(): string | null {
    const reasons = this.#all.map(({ failure }) => failure?.reason);
    return reasons.includes(undefined) ? null : reasons.join("; ");
  }

  /**
   * Prefers an address that responds, then the least tried, one that takes the token, the node's own, and the last to
   * answer.
   */
  choose(node: string, tried: readonly Endpoint[]): Endpoint {
    this.#isInUse = true;
    const rank = (endpoint: Endpoint): number =>
      4 * tried.filter((other) => other === endpoint).length + 2 * Number(endpoint.failure !== null) +
      Number(endpoint.node !== node && endpoint.url !== node);
    const responding = this.#all.filter(({ failure }) => failure === null || failure.kind === "unauthorized");
    const candidates = responding.length > 0 ? responding : this.#all;
    return candidates.toSorted((a, b) => rank(a) - rank(b) || b.heardAtMs - a.heardAtMs)[0]!;
  }

  async post(endpoint: Endpoint, post: Omit<Post, "url" | "rights">): Promise<RelayReply | Failure> {
    const { token, ca } = this.#credentials;
    const used = token(RELOAD_INTERVAL_MS);
    const rights = this.#rights;
    const result = await this.#poster.post({ ...post, url: endpoint.url, rights }, used, ca(RELOAD_INTERVAL_MS));
    if ("via" in result) {
      Object.assign(endpoint, { node: result.via, heardAtMs: performance.now(), failure: null });
      [this.readableKey, this.#rights] = [result.readable, result.rights];
      this.nodes.replace(this.urls, [...result.members, result.via]);
      this.nodes.preferred ||= result.master ?? result.via;
    } else if (post.signal.aborted) {
      // The silence of a long poll, or of another node, says nothing about this address.
      if (!post.isLongPoll && (post.node === null || post.node === endpoint.node)) endpoint.failure = result;
    } else if (result.kind === "invalid" && endpoint.node === null) {
      // A proxy may answer everything with 400, as nginx does without a client certificate.
      return endpoint.failure = { ...result, kind: "misconfigured" };
    } else if (result.kind !== "cancelled" && !isAboutRequest(result)) {
      if (result.kind === "unauthorized" && token(0) !== used) return await this.post(endpoint, post);
      endpoint.failure = result;
    }
    return result;
  }

  close(): void {
    clearInterval(this.#probeTimer);
    for (const { probe } of this.#all) probe?.abort();
    this.#poster.closeIdle(0);
  }

  async #probe(endpoint: Endpoint): Promise<RelayReply | Failure> {
    const probe = endpoint.probe = new AbortController();
    const result = await this.post(endpoint, {
      node: null,
      begin: () => PROBE,
      isLongPoll: false,
      signal: probe.signal,
    });
    if (endpoint.probe === probe) delete endpoint.probe;
    return result;
  }
}

/** Returns whether another address would fail in the same way. */
export function isAboutRequest({ kind }: Failure): boolean {
  return kind === "denied" || kind === "too_large" || kind === "invalid";
}
