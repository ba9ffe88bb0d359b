/**
 * Fault injection with real processes: packet loss, duplication, reordering, partitions, SIGKILL, SIGSTOP, tolerable
 * disk losses and membership changes, while clients write, read and compare-and-set through the library (over UDP and
 * over HTTP), the native HTTP API and Consul's:
 *
 *   deno task fault torture [--seconds N] [--seed N] [--nodes N] [--master] [--preload MB] [--rate MBITS]
 *     [--value-bytes N]
 *                           [--secret] [--node-js] [--commands]
 *
 * Each round uses two new keys. When its faults end, every client must read and write, and a final update must reach
 * all members. Then the client history must be linearizable, the nodes' logs must agree, and client outcomes must match
 * the replayed chain. The seed selects the faults but does not reproduce their timing.
 *
 * `--preload` first stores that many megabytes, and keeps rewriting them. In the end, every member must have them
 * intact.
 *
 * `--rate` limits what each node sends to its peers, and needs root. With `--value-bytes`, some writes have up to that
 * size.
 *
 * `--secret` encrypts the messages. With `--node-js`, each start of a node is either on Deno or on Node.js, where a
 * program embeds it with the npm package of the last commit. Both must occur. Embedded nodes have no HTTP API, so no
 * client uses HTTP.
 *
 * With `--commands`, the nodes also run the state machine in keyed_journal.ts. Remote clients, and a client in each
 * node's process, make bursts of calls, which must form batches. A default query must see every line that any caller
 * has seen before. A query with a token must see the line of that command, whichever process has sent it. In the end,
 * each member must have each confirmed command once, however often it was repeated with its idempotency key.
 *
 * @module
 */
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { PaxosClient } from "../../src/client/client.ts";
import { writeAddress } from "../../src/system/net/addresses.ts";
import { Random } from "../../src/machine/define/random.ts";
import { enterPrivateNetwork } from "../network/shaping.ts";
import { Cluster } from "../support/cluster.ts";
import { HANG_MS } from "../support/until.ts";
import { TOKEN, writeTokenFile } from "../support/tokens.ts";
import { Ballast } from "./ballast.ts";
import { ChainChecker } from "./chain_checker.ts";
import { httpClient, LARGE_BYTES, libraryClient } from "./clients.ts";
import { ConcurrentCalls } from "./concurrent_calls.ts";
import { CONSUL_API, NATIVE_API } from "./http_apis.ts";
import KeyedJournal from "./keyed_journal.ts";
import { membersOf } from "./losses.ts";
import { MixedRuntimes } from "./mixed_runtimes.ts";
import { FAULTY_NODE } from "./node.ts";
import { requireNodeJs, versionOf } from "./node_js_project.ts";
import { Nemesis } from "./nemesis.ts";
import { Round } from "./round.ts";
import { limitUplinks, SHAPED_HOST } from "./slow_uplinks.ts";

export interface TortureOptions {
  /** Approximate duration. The last round always finishes. */
  readonly seconds: number;
  readonly seed: number;
  /** The number of initial members. One more node joins and leaves. */
  readonly nodes: number;
  /** Whether the nodes run with leases. */
  readonly master: boolean;
  /** How long each round injects faults (default: 8,000). */
  readonly roundMs?: number;
  /** The size of the keys to store before the faults begin. */
  readonly preloadBytes?: number;
  /** What each node can send to its peers per second. The process must be in a private network. */
  readonly megabits?: number;
  /** The size of the largest values. */
  readonly valueBytes?: number;
  /** Whether nodes and clients share a secret. */
  readonly secret?: boolean;
  /** The path of Node.js, if about half of the nodes' starts are to use it. */
  readonly nodeJs?: string;
  /** For `--commands`: keyed_journal.ts, or the name of a file beside it that adds a planted bug. */
  readonly machine?: string;
}

export interface TortureReport extends TortureOptions {
  readonly rounds: number;
  /** Operations that clients began during faults, by interface, kind and outcome. */
  readonly operations: Readonly<Record<string, number>>;
  /** Only with `machine`. */
  readonly calls?: Readonly<Record<string, number>>;
  /** How many instances were chosen. */
  readonly instances: number;
  readonly faults: Nemesis["counts"];
  /** Only with `nodeJs`. */
  readonly starts?: MixedRuntimes["starts"];
  readonly violations: readonly string[];
}

const LIBRARY_CLIENTS = 6;
const REMOTE_CALLERS = 2;
/** The API of each HTTP client. */
const HTTP_CLIENTS = [NATIVE_API, NATIVE_API, CONSUL_API, CONSUL_API];
const ROUND_MS = 8_000;
/** The shortest lease that a slow host can keep renewing, so that many leases expire during faults. */
const LEASE_WINDOW_MS = 1000;

/** Runs rounds until the time is up or a check fails. Calls `progress` after each round. */
export async function torture(
  options: TortureOptions,
  progress: (line: string) => void = () => {},
): Promise<TortureReport> {
  const random = new Random(options.seed);
  const { roundMs = ROUND_MS, megabits = 0, valueBytes = 0, secret = false, machine } = options;
  const runtimes = options.nodeJs === undefined ? null : new MixedRuntimes(options.nodeJs, options.seed);
  const usesHttp = runtimes === null;
  const initialMembers = Array.from({ length: options.nodes }, (_, index) => String.fromCharCode(65 + index));
  const other = String.fromCharCode(65 + options.nodes);
  const names = [...initialMembers, other];
  const httpPorts = freePorts(names.length);
  let checker: ChainChecker | null = null;
  let calls: ConcurrentCalls | null = null;
  await using cluster: Cluster = await Cluster.create({
    ...{ names: initialMembers, others: [other], secret },
    program: (name) => runtimes?.next(name, cluster.directory) ?? FAULTY_NODE,
    ...megabits > 0 && { host: SHAPED_HOST },
    serveArgs: (name) => [
      ...megabits > 0 ? ["--insecure"] : [],
      ...usesHttp ? [`--http=${httpPorts[names.indexOf(name)]}`] : [],
      ...usesHttp && secret ? ["--http-tokens", writeTokenFile(cluster.directory)] : [],
      ...options.master ? ["--master"] : [],
      ...machine === undefined ? [] : ["--node", `${import.meta.dirname}/${machine}`],
    ],
    settings: () => ({ leaseWindowMs: LEASE_WINDOW_MS }),
    printed: (name, line) => {
      checker?.printed(name, line);
      calls?.printed(name, line);
    },
  });
  checker = new ChainChecker(
    initialMembers.map((name) => [name, writeAddress(cluster.nodes[name]!)]),
    machine === undefined ? undefined : new KeyedJournal(),
  );
  if (megabits > 0) await limitUplinks(cluster.addresses, megabits);
  runtimes?.install(cluster.directory);
  await cluster.start();
  await cluster.founded().catch((error) => checker!.violations.push(`the cluster failed to bootstrap: ${error}`));
  const ballast = new Ballast(options.preloadBytes ?? 0);
  if (ballast.keys > 0) {
    await ballast.store(cluster.client);
    progress(`preloaded ${ballast.keys} keys`);
  }
  // With a shared generator, the faults would depend on how many operations the clients complete.
  const nemesis = new Nemesis(cluster, names, new Random(options.seed, 1));
  const { cluster: name, nodes, secretFile } = cluster;
  const portsByNode = new Map(names.map((name, index) => [name, httpPorts[index]!]));
  const clients = usesHttp ? HTTP_CLIENTS.map((api) => httpClient(api, portsByNode, random)) : [];
  for (let i = 0; i < LIBRARY_CLIENTS; i++) {
    clients.push(libraryClient(await PaxosClient.open({ cluster: name, nodes, secretFile }), random));
  }
  // The second client lacks the first node's URL, so its requests for that node are forwarded.
  for (const ports of usesHttp ? [httpPorts, httpPorts.slice(1)] : []) {
    const urls = ports.map((port) => `http://127.0.0.1:${port}`);
    clients.push(libraryClient(await PaxosClient.open({ urls, token: TOKEN }), random, "library over HTTP"));
  }
  const callers = await Promise.all(
    Array.from({ length: machine ? REMOTE_CALLERS : 0 }, () => PaxosClient.open({ cluster: name, nodes, secretFile })),
  );
  if (machine !== undefined) calls = new ConcurrentCalls(cluster, callers, new Random(options.seed, 3));
  const counts = new Map<string, number>();
  const violations = () => [...nemesis.violations, ...checker.violations, ...calls?.ledger.violations ?? []];
  let rounds = 0;
  try {
    const endMs = performance.now() + options.seconds * 1000;
    // On a slow host, it may take more rounds until each kind of client has succeeded during faults.
    const isCovered = () =>
      !calls?.missing.length &&
      (valueBytes <= LARGE_BYTES || counts.has("large write chosen")) &&
      clients.every(({ kind }) => counts.has(`${kind} read ok`) && counts.has(`${kind} write chosen`));
    const isMixed = () => runtimes?.haveBothRun ?? true;
    while (performance.now() < endMs + (isCovered() && isMixed() ? 0 : HANG_MS) && violations().length === 0) {
      const round = new Round(`round ${++rounds}`, cluster, checker, clients, random, valueBytes);
      const duringFaults = await round.run(async () => {
        let isOver = false;
        const faults = nemesis.injectFaults(roundMs).finally(() => isOver = true);
        await Promise.all([faults, ballast.churn(cluster.client, () => isOver), calls?.run(() => isOver)]);
      });
      for (const { client, operation, outcome } of duringFaults) {
        const isLarge = operation.type === "write" && (operation.value?.length ?? 0) > LARGE_BYTES;
        const kind = `${isLarge ? "large" : clients[client]!.kind} ${operation.type} ${outcome.type}`;
        counts.set(kind, (counts.get(kind) ?? 0) + 1);
      }
      progress(
        `${round.name}: ${round.history.length} operations, ${checker.next} instances, ${nemesis.counts.kills} kills`,
      );
      if (calls?.missing.length) progress(`none so far: ${calls.missing.join(", ")}`);
    }
    if (violations().length === 0 && !isCovered()) {
      checker.violations.push("a kind of read, write or batch never succeeded during faults: see the counts");
    }
    if (violations().length === 0 && !isMixed()) checker.violations.push("all nodes have run on the same runtime");
    for (const member of violations().length === 0 ? membersOf(cluster, nemesis.names) : []) {
      if (!cluster.running.has(member)) continue;
      if (ballast.keys > 0) checker.violations.push(...await ballast.check(cluster.client, member));
      await calls?.check(member);
    }
  } finally {
    for (const client of [...clients, ...callers]) client.close();
  }
  return {
    ...options,
    rounds,
    operations: Object.fromEntries([...counts].sort()),
    ...calls && { calls: Object.fromEntries([...calls.counts].sort()) },
    instances: checker.next,
    faults: nemesis.counts,
    ...runtimes && { starts: runtimes.starts },
    violations: violations(),
  };
}

if (import.meta.main) {
  const option = (name: string, other: number): number => {
    const at = Deno.args.indexOf(`--${name}`);
    return at < 0 ? other : Number(Deno.args[at + 1]);
  };
  const seed = option("seed", Math.floor(Math.random() * 2 ** 32));
  const seconds = option("seconds", 60);
  const nodes = option("nodes", 3);
  const master = Deno.args.includes("--master");
  const preloadBytes = 1e6 * option("preload", 0);
  const megabits = option("rate", 0);
  const valueBytes = option("value-bytes", 0);
  if (!(megabits >= 0 && valueBytes >= 0)) {
    console.error("--rate and --value-bytes take positive numbers");
    Deno.exit(2);
  }
  const secret = Deno.args.includes("--secret");
  const isMixed = Deno.args.includes("--node-js");
  if (megabits > 0 && isMixed) {
    console.error("--rate and --node-js exclude each other");
    Deno.exit(2);
  }
  const nodeJs = isMixed ? requireNodeJs() : undefined;
  if (megabits > 0) await enterPrivateNetwork();
  console.error(`torture for ${seconds} s, seed ${seed}${nodeJs ? `, on Deno and ${versionOf(nodeJs)}` : ""}`);
  const options = { seconds, seed, nodes, master, preloadBytes, megabits, valueBytes, secret, ...nodeJs && { nodeJs } };
  const machine = Deno.args.includes("--commands") && { machine: "keyed_journal.ts" };
  const report = await torture({ ...options, ...machine }, (line) => console.error(line));
  console.log(JSON.stringify(report, null, 2));
  Deno.exit(report.violations.length === 0 ? 0 : 1);
}
