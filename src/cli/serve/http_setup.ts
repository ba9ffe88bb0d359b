// The HTTP flags of `paxos serve`, and the service that they set up.
import type { StatusResult } from "../../protocol/requests.ts";
import type { NodeLog } from "../../server/host/log.ts";
import type { Server } from "../../server/host/server.ts";
import { EventFeed, tee } from "../../server/http/event_feed.ts";
import { logLine } from "../../server/http/event_json.ts";
import { parseHttpAddress } from "../../server/http/http_address.ts";
import type { HttpService } from "../../server/http/http_service.ts";
import { auditLog } from "../../server/logs/audit_log.ts";
import type { ClusterConfiguration } from "../../system/config/configuration.ts";
import { ipv6OnlyWarning } from "../../system/net/addresses.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { SYSTEM_TIMERS } from "../../system/platform/timers.ts";
import type { Given } from "../shared/arguments.ts";

export const HTTP_OPTIONS = {
  "http ADDRESS":
    "also serve values, status, metrics and events over HTTP on PORT, or on HOST:PORT (default host: 127.0.0.1); with a secret, only metrics and health checks need no token",
  "http-token FILE": "accept the one token in this file, which may read and write every key",
  "http-tokens FILE": "accept the named tokens in this file, which `paxos token` writes",
  "http-cert FILE": "serve HTTPS with this certificate; with a token, other hosts can then use the values",
  "http-key FILE": "the private key of the certificate",
  "http-fixed-cert": "never reload the certificate; a connection then takes less memory on a small host",
  "http-host NAMES": "other host names under which clients reach the service, separated by commas",
  "http-audit":
    "log each HTTP write and refusal with its token, keys and revision; implies --quiet, unless --verbose is given",
  "http-relative-links": "send relative links, for a proxy that adds a path and sends no X-Forwarded-Prefix",
  "metrics ADDRESS": "serve only /metrics and the health checks on PORT or HOST:PORT, without TLS or a token",
} as const;

type HttpFlags = Given<{ options: typeof HTTP_OPTIONS }>;

function checkCombination(given: HttpFlags): void {
  for (const flag of ["token", "tokens", "cert", "key", "host", "audit", "relative-links"] as const) {
    if (given[`http-${flag}`] && given.http === undefined) throw new UsageError(`--http-${flag} needs --http ADDRESS`);
  }
  if ((given["http-cert"] === undefined) !== (given["http-key"] === undefined)) {
    throw new UsageError("--http-cert and --http-key go together: name the certificate and its private key");
  }
  if (given["http-fixed-cert"] && !given["http-cert"]) throw new UsageError("--http-fixed-cert needs --http-cert FILE");
}

const POLL_MS = 500;
const NO_CREDENTIALS = { tokens: null, certificateExpiresMs: null, warnings: [] };

interface HttpSetup {
  /** The port of `--http`. */
  readonly port: number | undefined;
  /** The node's log, which also feeds `/events`. */
  readonly log: NodeLog;
  readonly credentials: () => StatusResult["credentials"];
  start(server: Server): Promise<void>;
  /** Drains the requests in flight. A second call does not wait. */
  close(): Promise<void>;
}

/** Checks the flags and their files before the node starts. Returns `null` if it serves no HTTP. */
export async function prepareHttp(
  name: string,
  configuration: ClusterConfiguration,
  given: HttpFlags & { readonly dev: boolean; readonly insecure: boolean },
  { log, isJson, print }: { readonly log: NodeLog; readonly isJson: boolean; readonly print: (line: string) => void },
): Promise<HttpSetup | null> {
  const address = given.http === undefined ? null : parseHttpAddress(given.http);
  const metricsAddress = given.metrics === undefined ? null : parseHttpAddress(given.metrics, "--metrics");
  checkCombination(given);
  if (address === null && metricsAddress === null) return null;
  // Imported lazily, so that a node spends no memory on HTTP, the client or `node:crypto` unless it uses them.
  const { HttpService } = await import("../../server/http/http_service.ts");
  const { CONSUL_API } = await import("../../server/consul/api.ts");
  const { orphanReaper } = await import("../../server/consul/orphans.ts");
  const { uiFiles } = await import("../../server/http/ui_files.ts");
  const warn = (text: string) => log.event({ kind: "trouble", text });
  for (const [option, listened] of [["--http", address], ["--metrics", metricsAddress]] as const) {
    const warning = listened && ipv6OnlyWarning(option, listened.host);
    if (warning !== null) warn(warning);
  }
  const hasSecret = configuration.secretFile !== undefined;
  const credentials = (given["http-token"] ?? given["http-tokens"] ?? given["http-cert"]) === undefined
    ? null
    : new (await import("../../server/credentials/credentials.ts")).Credentials({ ...given, hasSecret }, {
      warn: (text) => warn(`node ${name} ${text}`),
      reloaded: (text) => print(isJson ? logLine(name, "reloaded", { text }) : escapeForTerminal(text)),
    });
  const feed = new EventFeed(name);
  const audit = given["http-audit"] ? auditLog(name, isJson, print, SYSTEM_TIMERS) : null;
  let service: HttpService | undefined;
  let polls: ReturnType<typeof setInterval> | undefined;
  return {
    port: address?.port,
    log: tee(log, feed),
    credentials: () => address === null ? undefined : credentials?.report(name) ?? NO_CREDENTIALS,
    async start(observed) {
      const { url, metricsUrl } = service = await HttpService.start({
        name,
        configuration,
        observed,
        feed,
        address,
        metricsAddress,
        // --insecure alone is not enough: real clusters combine it with a public --http for monitoring, and must not
        // serve values there.
        trustsNetwork: given.dev && given.insecure,
        hosts: given["http-host"]?.split(",").map((host) => host.trim()) ?? [],
        tokens: credentials?.tokens,
        certificate: credentials?.certificate,
        adapter: CONSUL_API,
        ui: uiFiles,
        audit: audit?.add,
        hasRelativeLinks: given["http-relative-links"],
      });
      if (url) print(isJson ? logLine(name, "http", { url }) : `serves HTTP on ${url}`);
      if (url && !isJson) print(`shows the cluster at ${url}/ui/`);
      if (metricsUrl) print(isJson ? logLine(name, "metrics", { url: metricsUrl }) : `serves metrics on ${metricsUrl}`);
      if (given.dev && !service.servesValues) {
        warn(`${url} serves no values, because other hosts can reach it: add --insecure to let them read and write`);
      }
      const reap = orphanReaper(observed.node, service.client, warn);
      polls = setInterval(() => (credentials?.poll(), reap()), POLL_MS);
    },
    async close() {
      clearInterval(polls);
      await service?.close();
      audit?.close();
    },
  };
}
