import { type ClusterConfiguration, loadConfiguration, nodeAddress } from "../../system/config/configuration.ts";
import { forNode, textOf } from "../../system/config/environment.ts";
import { isLoopback, literal } from "../../system/net/addresses.ts";
import { openSocket } from "../../system/net/datagram_socket.ts";
import { ConfigurationError, NetworkError, osCode, ReportedError, UsageError } from "../../system/platform/errors.ts";
import { logLine } from "../../server/http/event_json.ts";
import { blameNodeFile } from "../../server/user_code/node_file.ts";
import { ClusterLog } from "../../server/host/cluster_log.ts";
import { projectOf } from "../../server/host/project_file.ts";
import { Server } from "../../server/host/server.ts";
import { temporaryDirectory } from "../../system/storage/temporary_directory.ts";
import type { Given } from "../shared/arguments.ts";
import { type Command, command, CONFIG, type Description, EXIT } from "../shared/command.ts";
import type { Terminal } from "../shared/terminal.ts";
import { stateDirectory } from "../shared/state_directory.ts";
import { HTTP_OPTIONS, prepareHttp } from "./http_setup.ts";
import { LogWriter } from "../../server/logs/log_writer.ts";
import { nodeLog } from "../../server/logs/node_log.ts";
import { loadGuarded } from "./stray_errors.ts";
import { nameVariables, withVariables } from "./variables.ts";
import { onStopSignal } from "../shared/signals.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { secretWarnings } from "../../system/security/secret.ts";

/** How long to wait for the log to flush at exit. */
const FLUSH_MS = 500;
const DEV_HTTP_PORT = "8080";

const DESCRIPTION = {
  name: "serve",
  summary: "run one node of a cluster",
  parameters: ["NODE?"],
  options: {
    ...CONFIG,
    dev:
      `for development: run a one-node cluster with HTTP on port ${DEV_HTTP_PORT}, tell callers the messages of bugs, and delete its state at exit`,
    "state-dir DIR": "where to keep the state (default: stateDir in the configuration, else a directory of this user)",
    master: "elect one node as master, which speeds up reads; switch it on or off one node at a time",
    join: "wait until a running cluster admits this node, even under a new name; never start a new cluster",
    ...HTTP_OPTIONS,
    "listen ADDRESS":
      "listen on HOST or HOST:PORT instead of the address in the configuration, as in containers and behind NAT; 0.0.0.0 is every IPv4 address of the host, and :: adds IPv6 (on Windows, it is IPv6 only)",
    insecure:
      "without a secret, listen on an address that other hosts can reach; all of them may then write, and with --dev also over HTTP",
    "node FILE.ts": "run your own state machine or node class, which this file exports",
    quiet: "print only start, stop, problems, and changes of quorum, members and master",
    verbose: "print every message in full, even heartbeats, without a rate limit; this slows a busy node down",
    "log text|json": "print text, or one JSON object per line with whole messages (default: text)",
  },
  help: [
    "Start one node on each host, with the same configuration, and then run `paxos create` once. The nodes keep the same values. Three nodes keep working when one of them " +
    "is down, and five when two are. `paxos init` writes a configuration. Without one, nodes A, B and C run on this host. Nodes on one host need no `paxos create`.",
    "The node runs until Ctrl+C or SIGTERM, or on a terminal without `nohup` until SIGHUP. It prints messages and " +
    "chosen values. This log is rate-limited. With a secret, it shows only keys and sizes, except on a terminal or with --verbose. " +
    "After a restart, the node resumes from its saved state. If that is lost, the other nodes readmit it automatically.",
    "Without a file, PAXOS_NODES=A=host1,B=host2,C=host3 makes the environment the configuration. Each key of paxos.json and " +
    "each option then has a variable, such as PAXOS_STATE_DIR, PAXOS_MASTER=true or PAXOS_HTTP_CERT_FILE. PAXOS_NODE_NAME " +
    "replaces NODE. PAXOS_SECRET and PAXOS_HTTP_TOKEN take a value instead of a file. PAXOS_DEV=true needs no PAXOS_NODES.",
  ],
  examples: {
    "paxos serve --dev": "one node to develop against; needs no NODE",
    "paxos serve A": "the first node; run B and C in two more terminals, then: paxos status",
    "paxos serve A --quiet --state-dir /var/lib/paxos": "as a service",
    "paxos serve D --join": "add a node to a running cluster",
    "paxos serve A --http 8080": "then open http://127.0.0.1:8080/ui/",
  },
} as const satisfies Description;

export const serve: Command = command(DESCRIPTION, async (typed, terminal) => {
  // A node that has failed must exit even if nobody reads its errors, so that its supervisor restarts it.
  terminal.unblockNotes?.();
  const env = forNode((name) => terminal.env(name));
  // Read PAXOS_LOG first, so that even an invalid variable is reported in the format that the log's reader expects.
  let given = typed.NODE === undefined && !typed.dev ? { ...typed, log: typed.log ?? textOf(env, "PAXOS_LOG") } : typed;
  let name = given.NODE;
  try {
    const configuration = loadConfiguration({ configFile: typed.config, env });
    const completed = withVariables(typed, DESCRIPTION.options, configuration, env);
    given = completed.given;
    name = given.NODE;
    for (const text of completed.warnings) {
      terminal.note(
        given.log === "json" ? logLine(name ?? "", "trouble", { text }) : escapeForTerminal(`warning: ${text}`),
      );
    }
    if (name === undefined && !given.dev && configuration.nodes.size > 1) {
      if (configuration.nodes.has(given.node ?? "")) {
        throw new UsageError(`NODE is missing: here --node names a source file, so write: paxos serve ${given.node}`);
      }
      const example = `name it, as in \`paxos serve ${[...configuration.nodes.keys()][0]}\``;
      const others = "set PAXOS_NODES and PAXOS_NODE_NAME; for a single node, use --dev";
      throw new UsageError(`NODE is missing: ${example}, or ${others}`);
    }
    if (given.dev && (given.join || given["state-dir"] !== undefined)) {
      throw new UsageError("--dev starts a new cluster with temporary state: leave out --join and --state-dir");
    }
    name ??= [...configuration.nodes.keys()][0]!;
    if (!given.dev) return await runNode(name, configuration, given, terminal);
    const single = singleNode(configuration, name);
    using directory = temporaryDirectory("paxos-dev-");
    const defaults = {
      http: given.http ?? DEV_HTTP_PORT,
      quiet: given.quiet || !given.verbose,
      "state-dir": directory.path,
    };
    return await runNode(name, single, { ...given, ...defaults }, terminal);
  } catch (error) {
    if (error instanceof ReportedError) error.message = nameVariables(error, DESCRIPTION.options, typed, given);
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
  const output = new LogWriter((text) => terminal.write(text));
  // Redirected text logs get timestamps. JSON lines already have them.
  const hasTimestamps = format === "text" && !terminal.isInteractive;
  const print = (line: string) => output.print(hasTimestamps ? `${new Date().toISOString()} ${line}` : line);
  const log = nodeLog({
    name,
    format,
    quiet: given.quiet || (given["http-audit"] && !given.verbose),
    hidesValues: configuration.secretFile !== undefined && !terminal.isInteractive && !given.verbose,
    verbose: given.verbose,
    isPersistent: !terminal.isInteractive,
    print,
  });
  const http = await prepareHttp(name, configuration, given, { log, isJson: format === "json", print });
  const nodeFile = given.node ?? configuration.node;
  // Supervisors restart a crashed node, but not one with a configuration error, so the exit code stays that of a crash.
  const crash = async (error: unknown) => Promise.reject(await blameNodeFile(error, nodeFile, EXIT.unknown));
  using cleanup = new DisposableStack();
  const trouble = (text: string, redactedText?: string) => log.event({ kind: "trouble", text, redactedText });
  const server = await Server.start({
    name,
    configuration,
    stateDir: stateDirectory(given["state-dir"], configuration, terminal),
    project: projectOf(configuration, given["state-dir"]),
    isTemporary: given.dev || terminal.hasTemporaryState === true,
    showsErrors: given.dev,
    join: given.join,
    listenOn: given.listen,
    // HTTP may take the node's own port number, which leaves only UDP to the node.
    withoutTcp: http?.port === configuration.nodes.get(name)?.port,
    insecure: given.insecure,
    credentials: http?.credentials,
    composition: await loadGuarded(nodeFile, given.master, trouble, cleanup),
    sourcePath: nodeFile,
    log: http?.log ?? log,
  }).catch(crash);
  // Drain in-flight HTTP requests first. A second signal skips the wait.
  const stop = () => void (http?.close() ?? Promise.resolve()).then(() => server.stop());
  const removeSignalHandler = onStopSignal(stop, !terminal.isInteractive);
  try {
    await http?.start(server);
  } catch (error) {
    server.stop();
    await server.finished;
    throw error;
  }
  for (const text of secretWarnings(configuration.secretFile)) trouble(text);
  const logChange = (change: string, text: string) =>
    print(format === "json" ? logLine(name, "cluster", { change, text }) : escapeForTerminal(text));
  new ClusterLog(server.node, logChange).watchUntil(server.finished);
  const error = await server.finished;
  removeSignalHandler();
  await http?.close();
  const lost = await output.flush(FLUSH_MS);
  if (lost > 0) terminal.note(`${lost} lines of the log of node ${name} could not be printed`);
  if (error !== null) return crash(error);
  return EXIT.done;
}

/**
 * Reduces a configuration to one node for `serve --dev`. The node keeps its name and address, so that clients find it
 * without flags. It must therefore never stand in for a member of a real cluster.
 */
function singleNode(configuration: ClusterConfiguration, name: string): ClusterConfiguration {
  const address = nodeAddress(configuration, name);
  for (const [other, { host, port }] of configuration.nodes) {
    const refuse = (why: string): never => {
      throw new ConfigurationError(
        `--dev would answer the clients of the cluster in ${configuration.source}, whose node ${other} ${why}.`,
      );
    };
    const [hostname] = host === "localhost" ? ["127.0.0.1"] : literal(host) ?? [];
    if (hostname === undefined || !isLoopback(hostname)) {
      return refuse("has no loopback address: run it without that configuration");
    }
    try {
      openSocket({ hostname, port }).close();
    } catch (error) {
      if (!(error instanceof NetworkError) || osCode(error.cause) !== "EADDRINUSE") throw error;
      refuse(`seems to be running on port ${port}: stop it first`);
    }
  }
  return { ...configuration, join: false, nodes: new Map([[name, address]]) };
}
