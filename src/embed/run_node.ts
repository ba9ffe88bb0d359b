/**
 * Runs a durable node inside your own program, with its socket and state file, like `paxos serve`. It works on Deno,
 * and as `@paxos/client/server` on Node.js. The process stays yours: the node handles no signals or uncaught errors,
 * and never exits.
 *
 * It finds its configuration as `paxos serve` does. A test can ask for a temporary one-node cluster instead:
 *
 * ```ts
 * import { runNode } from "@paxos/paxos/server";
 *
 * await using node = await runNode({ temporary: true });
 * console.log((await node.client.propose("hello")).outcome); // chosen
 * ```
 *
 * `load` reads a backup into a machine, and needs no node:
 *
 * ```ts
 * import { collection, collectionsOf, machine } from "@paxos/paxos/machine";
 * import { load } from "@paxos/paxos/server";
 *
 * const Stock = machine({
 *   name: "stock",
 *   collections: { stock: collection<string, number>() },
 *   commands: {},
 * });
 *
 * function soldOut(backup: string) {
 *   return collectionsOf(load(new Stock(), backup)).stock.scan().filter(([, left]) => left === 0);
 * }
 * ```
 *
 * @module
 */
import { FollowingNode, MasterNode } from "../mod.ts";
import { programOf } from "../machine/program.ts";
import { type NodeAddress, parseAddress } from "../system/net/addresses.ts";
import {
  builtInConfiguration,
  type ClusterConfiguration,
  defaultStateDir,
  INLINE_SOURCE,
  loadConfiguration,
  parseConfiguration,
} from "../system/config/configuration.ts";
import { forNode } from "../system/config/environment.ts";
import { ConfigurationError } from "../system/platform/errors.ts";
import type { NodeEvent } from "../server/host/log.ts";
import { contextWarning, withoutContext } from "../system/platform/async_context.ts";
import { escapeForTerminal } from "../system/platform/escape.ts";
import { platform } from "../system/platform/platform.ts";
import { absolutePath } from "../system/platform/runtime.ts";
import { acquire } from "../system/platform/resources.ts";
import { serverPlatform } from "../system/platform/server_platform.ts";
import { clustersIn } from "../system/storage/state_store.ts";
import { temporaryDirectory } from "../system/storage/temporary_directory.ts";
import { MACHINE_NOTICE } from "../server/host/capacity_monitor.ts";
import { ClusterLog } from "../server/host/cluster_log.ts";
import { projectOf } from "../server/host/project_file.ts";
import { Server } from "../server/host/server.ts";
import type { PaxosClient } from "../client/client.ts";
import { routerOf } from "../client/routing/router.ts";
import { withoutValues } from "../server/host/without_values.ts";
import { Counts } from "../server/http/counts.ts";
import { monitoringOf, openLocalClient, untilIndexed, untilReady, withoutThrowing } from "./own_node.ts";
import { checkOptions, type ClusterDescription, type MachineInstance, type RunOptions } from "./run_options.ts";

export { load } from "./load.ts";
export type { ClusterDescription, MachineInstance, RunOptions } from "./run_options.ts";
export type { KeyedInstance, Schema } from "../machine/define/collection_types.ts";
export type { Announcement, NodeState, Settings } from "../mod.ts";
export type { NodeEvent } from "../server/host/log.ts";
export type { NodeAddress } from "../system/net/addresses.ts";

/**
 * The node that `runNode` returns.
 *
 * ```ts
 * import { type EmbeddedNode, runNode } from "@paxos/paxos/server";
 *
 * const node: EmbeddedNode = await runNode({ temporary: true });
 * console.log((await node.health()).status); // 200
 * console.log((await (await node.metrics()).text()).includes("paxos_quorum 1")); // true
 * await node.stop();
 * console.log((await node.health()).status); // 503
 * ```
 */
export interface EmbeddedNode extends AsyncDisposable {
  /** A client that prefers this node, and closes when it ends. */
  readonly client: PaxosClient;
  /** The address at which other nodes and clients reach it. */
  readonly address: NodeAddress;
  /** With the option `http`, the URL of its page. */
  readonly pageUrl?: string;
  /**
   * Answers like the route of this name in `paxos serve --http`: with 200, or with 503 and the reason. The default is
   * `readyz`, which fails as soon as `stop` is called. Give a load balancer `serving`, which also fails while the
   * calls of this process's version cannot run.
   */
  health(check?: "readyz" | "serving" | "livez" | "healthz"): Promise<Response>;
  /**
   * Answers like `/metrics`, for Prometheus. Pass the request's `Accept` header to offer OpenMetrics too. With a
   * secret, it names no calls, actions or tokens: for those, scrape the port of the option `http` with a token.
   */
  metrics(accept?: string | null): Promise<Response>;
  /**
   * Resolves once the node has exited: with `null` if it was stopped or removed, otherwise with the error. If the
   * program neither reads this property nor passes `log`, an error or removal is printed to stderr.
   */
  readonly finished: Promise<Error | null>;
  /** A readable reason for the exit: stop, removal or an error message. `null` while the node is running. */
  readonly endReason: string | null;
  /**
   * Stops the node, once the calls of its client have finished, or after 5 s. Later calls are refused with the cause
   * `busy`.
   */
  stop(): Promise<Error | null>;
}

/** The state machines of running nodes. If two nodes shared one, it would apply every command twice. */
const machinesInUse = new WeakSet<MachineInstance>();

const SINGLE_NODE: ClusterDescription = { cluster: "embedded", nodes: { A: { host: "127.0.0.1", port: 0 } } };

/**
 * Starts a node, with a client that closes when the node ends. Rejects with an error that says what to do if that
 * fails.
 */
export function runNode(options: RunOptions = {}): Promise<EmbeddedNode> {
  return withoutContext(() => acquire((resources) => start(options, resources)));
}

function configurationOf(options: RunOptions): ClusterConfiguration {
  const { config, stateDir, temporary } = options;
  const parse = (cluster: ClusterDescription): ClusterConfiguration =>
    parseConfiguration(JSON.stringify(cluster), INLINE_SOURCE, { allowsAnyPort: true });
  if (temporary) return parse(SINGLE_NODE);
  if (typeof config === "object") return parse(config);
  const isPlaced = "name" in options || "config" in options;
  // Such a call may be a test, which must not write to the project's data, or a service, which must not lose its own.
  if (!isPlaced && !stateDir) {
    throw new ConfigurationError(
      "runNode has no place for its data: pass name, config or stateDir. " +
        "For a node that deletes its data when it stops, as in a test, pass temporary: true.",
    );
  }
  const found = loadConfiguration({ configFile: config, env: forNode(platform.env), allowsAnyPort: true });
  // A name from an unset environment variable must not turn a member into a cluster of its own.
  if (isPlaced) return found;
  const configuration = found === builtInConfiguration ? parse(SINGLE_NODE) : found;
  // A configuration that appears later, or is missed in another working directory, must not hide the data.
  const clusters = clustersIn(stateDir!);
  if (clusters.length === 0 || clusters.includes(configuration.cluster)) return configuration;
  const needed = clusters.includes(SINGLE_NODE.cluster) ? JSON.stringify(SINGLE_NODE) : "the path of its paxos.json";
  throw new ConfigurationError(
    `${stateDir} has the data of the cluster ${clusters.join(", ")}, and this node would start the cluster ` +
      `${configuration.cluster}. To keep using that data, pass config: ${needed}. To start the other cluster beside it, pass the option name.`,
  );
}

async function start(options: RunOptions, resources: AsyncDisposableStack): Promise<EmbeddedNode> {
  if (serverPlatform.refusal !== null) throw new ConfigurationError(serverPlatform.refusal);
  checkOptions(options);
  const { temporary: isTemporary = false, master = false } = options;
  const log = withoutThrowing(options.log);
  const configuration = configurationOf(options);
  const names = [...configuration.nodes.keys()];
  const name = options.name ?? (names.length === 1 ? names[0] : undefined);
  if (name === undefined) throw new ConfigurationError(`The option name is missing: use one of ${names.join(", ")}.`);
  const machine = typeof options.machine === "function" ? new options.machine() : options.machine;
  if (machine === undefined && configuration.node !== undefined) {
    throw new ConfigurationError(
      `${configuration.source} names the state machine ${configuration.node}, and runNode loads no code: ` +
        "import that file, and pass its class as the option machine.",
    );
  }
  if (machine !== undefined && programOf(machine) === null) {
    throw new ConfigurationError("The option machine is not from machine(): pass the class that it returns.");
  }
  if (machine !== undefined && machinesInUse.has(machine)) {
    throw new ConfigurationError(
      `Another node of this program uses the state machine that node ${name} was given: ` +
        "give each node its own object, or give them the class.",
    );
  }
  if (machine !== undefined) resources.adopt(machinesInUse.add(machine), () => void machinesInUse.delete(machine));
  const temporary = () => resources.use(temporaryDirectory("paxos-node-")).path;
  const stateDir = options.stateDir ?? configuration.stateDir ??
    (isTemporary ? temporary() : defaultStateDir(platform.os, platform.env));
  let removal: string | null = null;
  const counts = new Counts();
  const hasSecret = configuration.secretFile !== undefined;
  const event = (original: NodeEvent) => {
    counts.add(original);
    if (original.kind === "retired") removal = original.text;
    if (original.kind === "chosen" && !options.log) return;
    const event = hasSecret && !options.verbose ? withoutValues(original) : original;
    if (event === null) return;
    // Copying runs the event's getters now, before the node's state changes.
    if (options.log) log({ ...event });
    else if (event.kind === "notice" && event.change === MACHINE_NOTICE) {
      console.error(`Node ${name}: ${event.text}`);
    } else if (event.kind === "trouble" && ["late_use", "misfit", "query_failed"].includes(event.code!)) {
      // Neither a caller nor a health check gets the cause.
      console.error(escapeForTerminal(`Node ${name}: ${event.text}`));
    }
  };
  const warn = (text: string) =>
    options.log ? log({ kind: "trouble", text }) : console.error(escapeForTerminal(`Node ${name}: ${text}`));
  const hasPage = options.http !== undefined;
  const page = hasPage ? await (await import("./page.ts")).Page.prepare(name, options, hasSecret, warn, event) : null;
  const ownLog = { showsMessages: false, sent: () => {}, received: () => {}, event };
  const server = await Server.start({
    name,
    configuration,
    // The application may change its working directory.
    stateDir: await absolutePath(stateDir),
    project: projectOf(configuration, options.stateDir, true),
    isTemporary,
    isEmbedded: true,
    aroundStep: withoutContext,
    join: options.join ?? false,
    listenOn: options.listen,
    insecure: options.insecure ?? false,
    composition: { nodeClass: master ? MasterNode : FollowingNode, ...(machine && { createMachine: () => machine }) },
    log: page?.observing(ownLog) ?? ownLog,
    credentials: page?.credentials,
  });
  resources.defer(async () => {
    server.stop();
    await server.finished;
  });
  // The page starts before the waits below, because it shows why they last.
  const pageUrl = await page?.start(server, configuration, resources);
  const warning = machine && contextWarning();
  if (warning) warn(warning);
  const client = resources.adopt(await openLocalClient(server, configuration), (client) => {
    routerOf(client).isStopping = true;
    client.close();
  });
  await untilIndexed(server);
  if (names.length === 1 && !options.join && !configuration.join) await untilReady(server);
  let isObserved = options.log !== undefined;
  const notice = (change: string, text: string) => event({ kind: "notice", text, change });
  if (isObserved) new ClusterLog(server.node, notice).watchUntil(server.finished);
  let endReason: string | null = null;
  const finished = server.finished.finally(() => resources.disposeAsync());
  server.finished.then((error) => {
    const unexpected = error?.message ?? removal;
    endReason = unexpected ?? "it was stopped";
    if (error !== null) log({ kind: "trouble", text: `node ${name} has ended: ${error.message}` });
    if (unexpected !== null && !isObserved) console.error(`Node ${name} has ended: ${unexpected}`);
  });
  const stopping = new AbortController();
  const stop = () => {
    if (!stopping.signal.aborted && endReason === null) routerOf(client).drain().then(() => server.stop());
    stopping.abort();
    return finished;
  };
  return {
    client,
    address: parseAddress(server.node.membership.voter.address)!,
    ...(pageUrl !== undefined && { pageUrl }),
    get finished() {
      isObserved = true;
      return finished;
    },
    get endReason() {
      return endReason;
    },
    ...monitoringOf(server, client, counts, stopping.signal, hasSecret),
    stop,
    [Symbol.asyncDispose]: async () => void await stop(),
  };
}
