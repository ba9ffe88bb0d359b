// The option `http` of `runNode`: the page at /ui, with the routes and the access rules of `paxos serve --http`.
import { Credentials } from "../server/credentials/credentials.ts";
import type { NodeEvent, NodeLog } from "../server/host/log.ts";
import type { Server } from "../server/host/server.ts";
import { listenForReads } from "../server/http/connections/read_only_server.ts";
import { EventFeed, tee } from "../server/http/event_feed.ts";
import { type HttpAddress, parseHttpAddress, urlOf } from "../server/http/http_address.ts";
import { HttpRouter } from "../server/http/http_router.ts";
import { uiFiles } from "../server/http/ui_files.ts";
import type { ClusterConfiguration } from "../system/config/configuration.ts";
import { ConfigurationError } from "../system/platform/errors.ts";
import { absolutePath } from "../system/platform/runtime.ts";
import { variableAt } from "../system/security/secret.ts";

const POLL_MS = 500;
const FILES = ["httpToken", "httpTokens", "httpCert", "httpKey"] as const;

type Options = Readonly<
  { http?: string | number | undefined } & Partial<Record<typeof FILES[number] | "httpHost", string>>
>;

export class Page {
  readonly #address: HttpAddress;
  readonly #credentials: Credentials;
  readonly #feed: EventFeed;
  readonly credentials = (): ReturnType<Credentials["report"]> => this.#credentials.report(this.name);

  /** Checks the options and their files before the node starts. */
  static async prepare(
    name: string,
    given: Options,
    hasSecret: boolean,
    warn: (text: string) => void,
    log: (event: NodeEvent) => void,
  ): Promise<Page> {
    const options = { ...given };
    // The files are reloaded, and the application may change its working directory.
    for (const option of FILES) {
      const path = given[option];
      if (path && variableAt(path) === undefined) options[option] = await absolutePath(path);
    }
    return new Page(name, options, hasSecret, warn, log);
  }

  private constructor(
    private readonly name: string,
    private readonly options: Options,
    hasSecret: boolean,
    private readonly warn: (text: string) => void,
    log: (event: NodeEvent) => void,
  ) {
    const { http, httpToken, httpTokens, httpCert, httpKey } = options;
    for (const option of Object.keys(options).filter((option) => /^http./.test(option))) {
      // An unset variable must not open the page to everybody.
      if (!options[option as "httpHost"]) refuse(`The option ${option} is empty: give it a value, or leave it out`);
    }
    if (!httpCert !== !httpKey) refuse("The options httpCert and httpKey go together: name both files");
    this.#address = parseHttpAddress(String(http), "The option http");
    this.#feed = new EventFeed(name);
    const files = { "http-token": httpToken, "http-tokens": httpTokens, "http-cert": httpCert, "http-key": httpKey };
    const reloaded = (text: string): void => log({ kind: "notice", text });
    this.#credentials = new Credentials({ http: String(http), hasSecret, ...files }, { warn, reloaded });
  }

  observing(log: NodeLog): NodeLog {
    return tee(log, this.#feed);
  }

  /** Returns the page's URL. */
  async start(observed: Server, configuration: ClusterConfiguration, resources: AsyncDisposableStack): Promise<string> {
    const { name, options: { httpHost }, warn } = this;
    const { tokens, certificate } = this.#credentials;
    const hosts = httpHost?.split(",").map((host) => host.trim()) ?? [];
    const address = this.#address;
    const rules = { address, hosts, tokens, certificate };
    const opened = await HttpRouter.open({ name, configuration, observed, feed: this.#feed, ui: uiFiles, ...rules });
    const router = resources.adopt(opened, (router) => router.close());
    const listening = await listenForReads(address, certificate, (exchange) => router.handle(exchange, false));
    const server = resources.adopt(listening, (server) => server.close());
    router.listensOn(server.hostname);
    const poll = (): void => {
      this.#credentials.poll();
      server.reloadCertificate();
    };
    resources.adopt(setInterval(poll, POLL_MS), clearInterval);
    const url = `${urlOf(server, certificate !== undefined)}/ui/`;
    if (!router.servesValues) {
      warn(`${url} shows no data, because other hosts can reach it: add a secret, httpCert, httpKey and httpTokens`);
    }
    return url;
  }
}

function refuse(text: string): never {
  throw new ConfigurationError(`${text}.`);
}
