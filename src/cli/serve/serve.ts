import { EventFeed } from "../../http/event_feed.ts";
import type { HttpService } from "../../http/http_service.ts";
import { type ClusterConfiguration, loadConfiguration } from "../../config/configuration.ts";
import { ReportedError, UsageError } from "../../platform/errors.ts";
import type { NodeLog } from "../../server/log.ts";
import { logLine } from "../../http/event_json.ts";
import { blameNodeFile, loadComposition } from "../user_code/node_file.ts";
import { Server } from "../../server/server.ts";
import type { Given } from "../shared/arguments.ts";
import { type Command, command, CONFIG, type Description, EXIT } from "../shared/command.ts";
import type { Terminal } from "../shared/terminal.ts";
import { stateDirectory } from "../shared/state_directory.ts";
import { singleNode } from "./development.ts";
import { httpAccess, parseHttpAddress } from "./http_address.ts";
import { LogWriter } from "./log_writer.ts";
import { nodeLog } from "./node_log.ts";
import { onStopSignal } from "../shared/signals.ts";
import { ClusterLog } from "./cluster_log.ts";
import { escapeForTerminal } from "../shared/escape.ts";
import { secretWarnings } from "../../security/secret.ts";
import { SYSTEM_TIMERS } from "../../platform/timers.ts";
import { auditLog } from "./audit_log.ts";

/** How long to wait for the log to flush at exit. */
const FLUSH_MS = 500;
const CLUSTER_CHECK_MS = 250;
const CREDENTIALS_POLL_MS = 500;
const DEV_HTTP_PORT = "8080";

const DESCRIPTION = {
  name: "serve",
  summary: "run one node of a cluster",
  parameters: ["NODE?"],
  options: {
    ...CONFIG,
    dev: `for development: run a one-node cluster with HTTP on port ${DEV_HTTP_PORT}, and delete its state at exit`,
    "state-dir DIR": "where to keep the state (default: stateDir in the configuration, else a directory of this user)",
    master: "elect one node as master, which answers faster; switch it on or off one node at a time",
    join: "wait until a running cluster admits this node, even under a new name; never start a new cluster",
    "http ADDRESS":
      "also serve values, status, metrics and events over HTTP on PORT, or on HOST:PORT (default host: 127.0.0.1)",
    "http-write": "with a secret, HTTP is read-only; let every program on this host write anyway",
    "http-token FILE": "require the bearer token in this file to read or write values over HTTP",
    "http-tokens FILE": "require one of the named tokens in this file, which `paxos token` writes",
    "http-cert FILE": "serve HTTPS with this certificate; with a token, other hosts can then use the values",
    "http-key FILE": "the private key of the certificate",
    "http-host NAMES": "other host names under which clients reach the service, separated by commas",
    "http-audit":
      "log each HTTP write and refusal with its token, keys and revision; implies --quiet, so no value is logged",
    "http-relative-links": "send relative links, for a proxy that adds a path and sends no X-Forwarded-Prefix",
    "metrics ADDRESS": "serve only /metrics and the health checks on PORT or HOST:PORT, without TLS or a token",
    "listen ADDRESS":
      "listen on HOST or HOST:PORT instead of the address in the configuration, as in containers and behind NAT; 0.0.0.0 is every IPv4 address of the host",
    insecure: "without a secret, listen on an address that other hosts can reach; all of them may then write",
    "node FILE.ts": "run your own state machine or node class, which this file exports",
    quiet: "print only start, stop, problems, and changes of quorum, members and master",
    verbose: "print every message in full, even heartbeats, without a rate limit; this slows a busy node down",
    "log text|json": "print text, or one JSON object per line with whole messages (default: text)",
    rejoin: "has no effect; older versions needed it after a node had lost its state",
  },
  help: [
    "Start one node on each host, with the same configuration file. The nodes keep the same values. Three nodes keep working when one of them " +
    "is down, and five when two are. `paxos init` writes a configuration. Without one, nodes A, B and C run on this host.",
    "The node runs until Ctrl+C or SIGTERM, or on a terminal without `nohup` until SIGHUP. It prints messages and " +
    "chosen values. This log is rate-limited. " +
    "After a restart, the node resumes from its saved state. If that is lost, the other nodes readmit it automatically.",
  ],
  examples: {
    "paxos serve --dev": "one node to develop against; needs no NODE",
    "paxos serve A": "the first node; run B and C in two more terminals, then: paxos status",
    "paxos serve A --quiet --state-dir /var/lib/paxos": "as a service",
    "paxos serve D --join": "add a node to a running cluster",
    "paxos serve A --http 8080": "then open http://127.0.0.1:8080/ui/",
  },
} as const satisfies Description;

/** `paxos serve`: runs a node. */
export const serve: Command = command(DESCRIPTION, async (given, terminal) => {
  // A node that has failed must exit even if nobody reads its errors, so that its supervisor restarts it.
  terminal.unblockNotes?.();
  if (given.NODE === undefined && !given.dev) throw new UsageError("NODE is missing; for a single node, use --dev");
  if (given.dev && (given.join || given["state-dir"] !== undefined)) {
    throw new UsageError("--dev starts a new cluster with temporary state: leave out --join and --state-dir");
  }
  let name = given.NODE;
  try {
    const configuration = loadConfiguration({ configFile: given.config, env: (name) => terminal.env(name) });
    name ??= [...configuration.nodes.keys()][0]!;
    if (!given.dev) return await runNode(name, configuration, given, terminal);
    const single = singleNode(configuration, name);
    const directory = Deno.makeTempDirSync({ prefix: "paxos-dev-" });
    const defaults = {
      http: given.http ?? DEV_HTTP_PORT,
      quiet: given.quiet || !given.verbose,
      "state-dir": directory,
    };
    return await runNode(name, single, { ...given, ...defaults }, terminal)
      .finally(() => Deno.removeSync(directory, { recursive: true }));
  } catch (error) {
    if (given.log !== "json" || !(error instanceof ReportedError) || error instanceof UsageError) throw error;
    terminal.note(logLine(name ?? "", "error", { text: error.message, exit_code: error.exitCode }));
    return error.exitCode;
  }
});

async function runNode(
  name: string,
  configuration: ClusterConfiguration,
  given: Given<typeof DESCRIPTION>,
  terminal: Terminal,
): Promise<number> {
  const { log: format = "text" } = given;
  if (format !== "text" && format !== "json") {
    throw new UsageError(`--log is ${JSON.stringify(format)}: use text or json`);
  }
  if (given.quiet && given.verbose) throw new UsageError("--quiet and --verbose contradict each other: leave one out");
  const httpAddress = given.http === undefined ? null : parseHttpAddress(given.http);
  const metricsAddress = given.metrics === undefined ? null : parseHttpAddress(given.metrics, "--metrics");
  for (const flag of ["http-audit", "http-relative-links"] as const) {
    if (given[flag] && httpAddress === null) throw new UsageError(`--${flag} needs --http ADDRESS`);
  }
  const access = httpAccess(given);
  // Imported lazily, so that a node without HTTP spends no memory on the HTTP and client code.
  const httpModule = (httpAddress ?? metricsAddress) &&
    {
      ...await import("../../http/http_service.ts"),
      ...await import("../../consul/api.ts"),
      ...await import("./ui_files.ts"),
    };
  const output = new LogWriter((text) => terminal.write(text));
  // Redirected text logs get timestamps. JSON lines already have them.
  const hasTimestamps = format === "text" && !terminal.isInteractive;
  const print = (line: string) => output.print(hasTimestamps ? `${new Date().toISOString()} ${line}` : line);
  const feed = new EventFeed(name);
  const log = nodeLog({
    name,
    format,
    quiet: given.quiet || (given["http-audit"] && !given.verbose),
    verbose: given.verbose,
    isPersistent: !terminal.isInteractive,
    print,
  });
  const audit = given["http-audit"] ? auditLog(name, format === "json", print, SYSTEM_TIMERS) : null;
  const warn = (text: string) => log.event({ kind: "trouble", text });
  // Imported lazily, because it loads `node:crypto`.
  const credentials = (given["http-token"] ?? given["http-tokens"] ?? given["http-cert"]) === undefined
    ? null
    : new (await import("./credentials.ts")).Credentials(given, {
      warn: (text) => warn(`node ${name} ${text}`),
      reloaded: (text) => print(format === "json" ? logLine(name, "reloaded", { text }) : escapeForTerminal(text)),
    });
  const nodeFile = given.node ?? configuration.node;
  // Supervisors restart a crashed node, but not one with a configuration error, so the exit code stays that of a crash.
  const crash = async (error: unknown) => Promise.reject(await blameNodeFile(error, nodeFile, EXIT.unknown));
  const server = await Server.start({
    name,
    configuration,
    stateDir: stateDirectory(given["state-dir"], configuration, terminal),
    join: given.join,
    listenOn: given.listen,
    // Release 0.1 used only UDP, so existing setups may serve HTTP on the node's own port number.
    withoutTcp: httpAddress?.port === configuration.nodes.get(name)?.port,
    insecure: given.insecure,
    credentials: () => credentials?.report(name),
    composition: await loadComposition(nodeFile, given.master),
    log: httpModule === null ? log : tee(log, feed),
  }).catch(crash);
  let http: HttpService | null = null;
  // Drain in-flight HTTP requests first. A second signal skips the wait.
  const stop = () => void (http?.close() ?? Promise.resolve()).then(() => server.stop());
  const removeSignalHandler = onStopSignal(stop, !terminal.isInteractive);
  try {
    if (httpModule !== null) {
      const mayWrite = configuration.secretFile === undefined || given["http-write"];
      const options = { name, configuration, observed: server, feed, mayWrite, warn, ...access };
      const { HttpService, CONSUL_API, uiFiles } = httpModule;
      http = await HttpService.start({
        ...options,
        address: httpAddress,
        metricsAddress,
        tokens: credentials?.tokens,
        certificate: credentials?.certificate,
        adapter: CONSUL_API,
        ui: uiFiles,
        audit: audit?.add,
        hasRelativeLinks: given["http-relative-links"],
      });
      const { url, metricsUrl } = http;
      if (url) print(format === "json" ? logLine(name, "http", { url }) : `serves HTTP on ${url}`);
      if (url && format === "text") print(`shows the cluster at ${url}/ui/`);
      if (metricsUrl) {
        print(format === "json" ? logLine(name, "metrics", { url: metricsUrl }) : `serves metrics on ${metricsUrl}`);
      }
    }
  } catch (error) {
    server.stop();
    await server.finished;
    throw error;
  }
  secretWarnings(configuration.secretFile).forEach(warn);
  const clusterLog = new ClusterLog(
    server.node,
    (change, text) => print(format === "json" ? logLine(name, "cluster", { change, text }) : escapeForTerminal(text)),
  );
  clusterLog.check();
  const checks = setInterval(() => clusterLog.check(), CLUSTER_CHECK_MS);
  const polls = setInterval(() => credentials?.poll(), CREDENTIALS_POLL_MS);
  const error = await server.finished;
  clearInterval(polls);
  clearInterval(checks);
  removeSignalHandler();
  await http?.close();
  audit?.close();
  const lost = await output.flush(FLUSH_MS);
  if (lost > 0) terminal.note(`${lost} lines of the log of node ${name} could not be printed`);
  if (error !== null) return crash(error);
  return EXIT.done;
}

function tee(first: NodeLog, second: NodeLog): NodeLog {
  return {
    get showsMessages() {
      return first.showsMessages || second.showsMessages;
    },
    sent(to, message) {
      if (first.showsMessages) first.sent(to, message);
      if (second.showsMessages) second.sent(to, message);
    },
    received(from, message) {
      if (first.showsMessages) first.received(from, message);
      if (second.showsMessages) second.received(from, message);
    },
    event: (event) => [first, second].forEach((log) => log.event(event)),
  };
}
