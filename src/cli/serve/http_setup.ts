// Sets up the HTTP service that the flags of `paxos serve` describe.
import type { ClusterConfiguration } from "../../system/config/configuration.ts";
import { ipv6OnlyWarning } from "../../system/net/addresses.ts";
import { EventFeed, tee } from "../../server/http/event_feed.ts";
import { logLine } from "../../server/http/event_json.ts";
import type { HttpService } from "../../server/http/http_service.ts";
import { SYSTEM_TIMERS } from "../../system/platform/timers.ts";
import type { StatusResult } from "../../protocol/requests.ts";
import type { NodeLog } from "../../server/host/log.ts";
import type { Server } from "../../server/host/server.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { auditLog } from "../../server/logs/audit_log.ts";
import { parseHttpAddress } from "../../server/http/http_address.ts";
import { checkCombination, type HttpFlags } from "./http_options.ts";

const POLL_MS = 500;
const NO_CREDENTIALS = { tokens: null, certificateExpiresMs: null, warnings: [] };

export interface HttpSetup {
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
