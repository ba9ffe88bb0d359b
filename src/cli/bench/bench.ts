import { localAddress } from "../../client/answers.ts";
import { Load, type LoadOperation, type LoadResult, type NodeAt, percentile } from "./load.ts";
import { isLoopback, resolveAddress } from "../../net/addresses.ts";
import { openSocket } from "../../net/datagram_socket.ts";
import { ConfigurationError, NetworkError } from "../../platform/errors.ts";
import { CipherNegotiation } from "../../security/cipher_negotiation.ts";
import { MessageSecurity } from "../../security/message_security.ts";
import { randomClientName, readSecrets } from "../../security/secret.ts";
import { integerInRange, positiveNumber } from "../shared/arguments.ts";
import { type BenchReport, type Measured, reportLines, reportToJson } from "./report.ts";
import { Bound } from "./bound.ts";
import type { Rung } from "./bound_node.ts";
import { withClient } from "../shared/cluster.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { LocalCluster } from "../shared/local_cluster.ts";
import { type ProcessUse, usesOf } from "./processes.ts";
import { Progress } from "../shared/progress.ts";
import { answersOf, askNodes } from "../shared/reports.ts";
import type { Terminal } from "../shared/terminal.ts";

/** This leaves some room in the table of sessions. */
const MAX_CLIENTS = 5000;
const MAX_SECONDS = 3600;
/** The warm-up, in milliseconds. In this time the code gets compiled and the sessions are opened. */
const WARM_UP_MS = 1500;
const VALUE_BYTES = 200;
const STATUS_TIMEOUT_MS = 2000;

interface Target {
  readonly cluster: string;
  readonly nodes: readonly NodeAt[];
  readonly secretFile?: string | undefined;
  /** The process IDs of the nodes, if they run on this machine. */
  readonly pids: readonly number[] | null;
}

interface Subject extends Target {
  readonly mode: "plain" | "master";
}

/** What the cluster must have. */
interface Wanted {
  readonly master: boolean;
  readonly secret: boolean;
}

export const bench: Command = command({
  name: "bench",
  summary: "measure how fast a cluster writes and reads",
  options: {
    "clients N": `how many clients write or read at the same time, 1 to ${MAX_CLIENTS} (default: 64)`,
    "seconds N": "how long to measure writes, and then reads (default: 5)",
    master: "elect one of the nodes as master, which answers faster",
    secret: "give the nodes a secret, so that all messages are encrypted",
    "config FILE": "measure this running cluster instead; its value is overwritten",
    json: "print one JSON object: the writes, with the reads in `reads`",
  },
  help: [
    "Starts three nodes on this machine, and removes them afterwards. Clients write values of 200 bytes, then read them. Each client " +
    "waits for its answer before it asks again. With the default settings this takes about 30 seconds.",
    "The result has operations per second, and how long an operation takes: half of them are faster than p50, and 99 % are faster " +
    "than p99. The bound is a minimal program that writes the same values to as many disks, without any safety. " +
    "It shows how much of the figures is due to this machine. The fair bound also checks messages, keeps sessions and saves a " +
    "complete state file, as a node does.",
    "To compare two versions or two settings, compare their ratios to the bound, not their figures.",
  ],
  examples: {
    "paxos bench": "three nodes on this machine, 64 clients",
    "paxos bench --clients 1 --master": "how long one client waits, with a master",
    "paxos bench --config test/paxos.json": "a running test cluster",
  },
}, async (given, terminal) => {
  const clients = integerInRange("--clients", given.clients ?? "64", 1, MAX_CLIENTS);
  const seconds = positiveNumber("--seconds", given.seconds ?? "5", MAX_SECONDS);
  const use = (subject: Subject) => measure(subject, clients, seconds);
  const report = given.config === undefined
    ? await onOwnCluster(given, use)
    : await use(await running(given.config, given, terminal));
  if (given.json) terminal.print(JSON.stringify(reportToJson(report)));
  else for (const line of reportLines(report)) terminal.print(line);
  return report.writes.ops > 0 ? EXIT.done : EXIT.unknown;
});

async function onOwnCluster(
  { master, secret }: Wanted,
  use: (subject: Subject) => Promise<BenchReport>,
): Promise<BenchReport> {
  await using cluster = new LocalCluster({ count: 3, secret, serveArgs: ["--quiet", ...master ? ["--master"] : []] });
  await cluster.start();
  const nodes = await addressesOf(Object.entries(cluster.nodes));
  const mode = master ? "master" : "plain";
  return await use({
    cluster: cluster.cluster,
    nodes,
    secretFile: cluster.secretFile,
    pids: [...cluster.pids.values()],
    mode,
  });
}

/** Asks the nodes of a running cluster for their status. At least one must answer. */
function running(configFile: string, { master, secret }: Wanted, terminal: Terminal): Promise<Subject> {
  return withClient(terminal, configFile, async (client, { cluster, nodes, secretFile }) => {
    if (secret && secretFile === undefined) {
      throw new ConfigurationError("The cluster has no secret: leave --secret out.");
    }
    const reports = await askNodes(client, { timeoutMs: STATUS_TIMEOUT_MS, reach: false });
    const answers = answersOf(reports);
    const mode = answers[0]?.mode;
    if (mode === undefined) throw new NetworkError("No node of the cluster answers: start it, or leave --config out.");
    if (master && mode !== "master") {
      throw new ConfigurationError("The cluster runs without a master: leave --master out.");
    }
    const addresses = await addressesOf(nodes);
    const isHere = addresses.every(([, { hostname }]) => isLoopback(hostname)) && answers.length === reports.length;
    return { cluster, nodes: addresses, secretFile, pids: isHere ? answers.map(({ pid }) => pid) : null, mode };
  });
}

function addressesOf(nodes: Iterable<readonly [string, Parameters<typeof resolveAddress>[0]]>): Promise<NodeAt[]> {
  return Promise.all([...nodes].map(async ([name, address]) => [name, await resolveAddress(address)] as const));
}

async function measure(subject: Subject, clients: number, seconds: number): Promise<BenchReport> {
  const [writes, reads] = await measureLoad(subject, "", ["write", "read"], clients, seconds);
  const measureBound = async (rung: Rung, title: string) => {
    await using started = await Bound.start(rung);
    return (await measureLoad(started, title, ["write"], clients, seconds))[0]!;
  };
  const bound = await measureBound("bare", "bound, ");
  const fairBound = await measureBound("fair", "fair bound, ");
  return { clients, seconds, mode: subject.mode, writes: writes!, reads: reads!, bound, fairBound };
}

async function measureLoad(
  { cluster, nodes, secretFile, pids }: Target,
  title: string,
  operations: readonly LoadOperation[],
  clients: number,
  seconds: number,
): Promise<Measured[]> {
  const forms = secretFile === undefined
    ? undefined
    : new CipherNegotiation(await MessageSecurity.create(randomClientName(), readSecrets(secretFile)));
  const socket = openSocket({ hostname: localAddress(nodes.map(([, address]) => address)), port: 0 });
  const load = new Load({ socket, cluster, nodes, forms, clients, value: "v".repeat(VALUE_BYTES) });
  const progress = new Progress();
  let what = "";
  const ticker = setInterval(() => progress.show(`${what}: ${load.done.toLocaleString("en")} operations`), 200);
  const run = async (operation: LoadOperation): Promise<Measured> => {
    what = `${title}${operation}s, warming up`;
    await load.run(operation, WARM_UP_MS);
    what = `${title}${operation}s of ${clients} clients, ${seconds} s`;
    const before = pids && await usesOf(pids);
    const result = await load.run(operation, seconds * 1000);
    return summarize(result, before, pids && await usesOf(pids));
  };
  try {
    const results: Measured[] = [];
    for (const operation of operations) results.push(await run(operation));
    return results;
  } finally {
    clearInterval(ticker);
    progress.clear();
    load.close();
  }
}

function summarize(result: LoadResult, before: ProcessUse[] | null, after: ProcessUse[] | null): Measured {
  const { latenciesMs, elapsedMs, errors } = result;
  const ops = latenciesMs.length;
  const cpuMs = before && after && cpuOf(after) - cpuOf(before);
  return {
    ops,
    opsPerSecond: ops / elapsedMs * 1000,
    p50Ms: percentile(latenciesMs, 50),
    p99Ms: percentile(latenciesMs, 99),
    maxMs: percentile(latenciesMs, 100),
    errors,
    cpuUsPerOp: cpuMs === null || ops === 0 ? null : cpuMs * 1000 / ops,
    memoryBytes: after && Math.max(...after.map(({ memoryBytes }) => memoryBytes)),
  };
}

function cpuOf(uses: readonly ProcessUse[]): number {
  return uses.reduce((sum, { cpuMs }) => sum + cpuMs, 0);
}
