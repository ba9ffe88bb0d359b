import { CONSUL_API } from "../../../src/server/consul/api.ts";
import { EventFeed } from "../../../src/server/http/event_feed.ts";
import type { HttpOptions } from "../../../src/server/http/http_router.ts";
import { HttpService } from "../../../src/server/http/http_service.ts";
import type { PaxosClient } from "../../../src/client/client.ts";
import { LongPolls } from "../../../src/server/http/long_polls.ts";
import { QuorumMonitor } from "../../../src/server/http/quorum_monitor.ts";
import { createShares } from "../../../src/server/http/shares.ts";
import type { StoreOptions } from "../../../src/server/http/store.ts";
import type { ReplicatedValue } from "../../../src/node/replicated_value.ts";
import { parseConfiguration } from "../../../src/system/config/configuration.ts";
import { newSecret } from "../../../src/system/security/secret.ts";
import { Servers, type StartOptions } from "../../support/servers.ts";
import { until } from "../../support/until.ts";
import { TestTokens } from "./access.ts";

/** Options applied to every node and its HTTP service. */
interface HttpClusterOptions extends Partial<HttpOptions>, Pick<StartOptions, "master" | "createMachine" | "config"> {
  /** The number of members. */
  readonly size?: 2 | 3;
  readonly host?: string;
  readonly token?: string;
  readonly secret?: boolean;
  /** Whether `/events` gets more than its first state. */
  readonly hasEvents?: boolean;
}

/** What the routes need, for a virtual node and a fake client. Only the test calls `quorum.check`. */
export function pollsOf(
  node: ReplicatedValue,
  fake: object = {},
  stopping = new AbortController().signal,
): StoreOptions {
  const client = fake as PaxosClient;
  const quorum = new QuorumMonitor(node, client, stopping);
  const shares = createShares(node.name, { add() {} });
  const polls = new LongPolls(node, quorum, stopping, shares.polls);
  return { client, name: node.name, node, polls, shares, quorum, stopping };
}

/**
 * The nodes share the test's event loop. With real clocks, they would take a busy test for a pause, and refuse its
 * writes.
 */
const STOPPED_CLOCKS = { monotonicMs: () => 0, wallMs: () => 0 };

/** Three nodes in this process, each with its HTTP service. */
export class HttpCluster implements AsyncDisposable {
  readonly #services = new Map<string, HttpService>();

  secretFile: string | undefined;

  private constructor(readonly servers: Servers) {}

  static async start(
    { host = "127.0.0.1", secret = false, master = false, createMachine, config = {}, size, ...more }:
      HttpClusterOptions = {},
  ): Promise<HttpCluster> {
    if (more.token !== undefined) more.tokens = TestTokens.only(more.token);
    const cluster = new HttpCluster(new Servers("test", undefined, size));
    const { servers } = cluster;
    if (secret) {
      cluster.secretFile = `${servers.directory}/secret`;
      Deno.writeTextFileSync(cluster.secretFile, newSecret(), { mode: 0o600 });
      config = { ...config, secretFile: cluster.secretFile };
    }
    const names = Object.keys(servers.nodes);
    const feeds = new Map(names.map((name) => [name, new EventFeed(name)]));
    await Promise.all(
      names.map((name) =>
        servers.start(name, {
          master,
          config,
          log: more.hasEvents ? feeds.get(name) : undefined,
          ...(createMachine && { createMachine }),
        })
      ),
    );
    await servers.admitted(...names);
    const configuration = parseConfiguration(
      JSON.stringify({ cluster: "test", nodes: servers.nodes, ...config }),
      "test.json",
    );
    for (const name of names) {
      const observed = servers.running.get(name)!;
      const feed = feeds.get(name)!;
      const address = { host, port: 0 };
      const own = { address, name, configuration, observed, feed, adapter: CONSUL_API };
      cluster.#services.set(name, await HttpService.start({ ...own, clocks: STOPPED_CLOCKS, ...more }));
    }
    return cluster;
  }

  url(path: string, name = "A"): string {
    return this.#services.get(name)!.url.replace("0.0.0.0", "127.0.0.1") + path;
  }

  get metricsUrl(): string {
    return this.#services.get("A")!.metricsUrl;
  }

  /** The base URLs of A, B and C. */
  get urls(): readonly [string, string, string] {
    return [this.url("", "A"), this.url("", "B"), this.url("", "C")];
  }

  /** Sends a request, by default to node A. */
  async ask(
    method: string,
    path: string,
    { body, name = "A", ...headers }: Record<string, string> = {},
  ): Promise<[status: number, etag: string | null, body: string]> {
    const response = await fetch(this.url(path, name), { method, headers, ...(body !== undefined && { body }) });
    return [response.status, response.headers.get("etag"), await response.text()];
  }

  /** Makes all nodes forget the changes so far, so that their history no longer begins with the cluster. */
  async trimHistory(): Promise<void> {
    for (const body of ["forgotten", "kept"]) await this.ask("PUT", "/values/trimmed", { body });
    const states = [...this.servers.running.values()].map(({ node }) => node.state);
    await until("all nodes have the write", () => states.every((state) => state.store.read("trimmed") === "kept"));
    for (const { contents } of states) contents.history.trim(0);
  }

  async closeServices(): Promise<void> {
    await Promise.all([...this.#services.values()].map((service) => service.close()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.closeServices();
    await this.servers[Symbol.asyncDispose]();
  }
}
