import { answersOf, askNodes } from "../../client/diagnosis/reports.ts";
import { localAddress } from "../../client/transport/answers.ts";
import { isLoopback, resolveAddress } from "../../system/net/addresses.ts";
import { openSocket } from "../../system/net/datagram_socket.ts";
import { ConfigurationError, NetworkError } from "../../system/platform/errors.ts";
import { MessageSecurity } from "../../system/security/message_security.ts";
import { randomClientName, readSecrets } from "../../system/security/secret.ts";
import { duration, integerInRange } from "../shared/arguments.ts";
import { withClient } from "../shared/cluster.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { LocalCluster } from "../shared/local_cluster.ts";
import { Progress } from "../shared/progress.ts";
import type { Terminal } from "../shared/terminal.ts";
import { Baseline } from "./baseline.ts";
import type { Level } from "./baseline_node.ts";
import { Load, type LoadOperation, type LoadResult, type NodeAt, percentile } from "./load.ts";
import { type BenchReport, type Measured, reportLines, reportToJson } from "./report.ts";

/** Stays below the cluster's session limit. */
const MAX_CLIENTS = 5000;
const MAX_SECONDS = 3600;
/** Time for JIT compilation and for opening sessions before measuring. */
const WARM_UP_MS = 1500;
const VALUE_BYTES = 200;
const STATUS_TIMEOUT_MS = 2000;
/** Random, so that a running cluster loses none of its own values. */
const KEY = `bench-${crypto.randomUUID().slice(0, 13)}`;

interface Target {
  readonly cluster: string;
  readonly nodes: readonly NodeAt[];
  readonly secretFile?: string | undefined;
  /** The process IDs of the nodes, if they run on this host. */
  readonly pids: readonly number[] | null;
}

interface Subject extends Target {
  readonly mode: "plain" | "master";
}

interface ClusterFlags {
  readonly master: boolean;
  readonly secret: boolean;
}

export const bench: Command = command({
  name: "bench",
  summary: "measure a cluster's throughput and latency",
  options: {
    "clients N": `number of concurrent clients, 1 to ${MAX_CLIENTS} (default: 64)`,
    "seconds TIME": "how long to measure writes, and then reads (default: 5s)",
    master: "elect a master, which lowers latency",
    secret: "give the nodes a secret, so that all messages are encrypted",
    "config FILE": "measure this running cluster instead, on a temporary key",
    json: "print one JSON object with the results of the writes, and those of the reads in `reads`",
  },
  help: [
    "Starts a temporary three-node cluster on this host. Clients write 200-byte values, then read them, each with one request " +
    "in flight. With the default settings this takes about 30 seconds.",
    "It reports operations per second and the median (p50) and 99th percentile (p99) latency. The baseline is a minimal program " +
    "that writes the same values to as many disks without any safety guarantees, which shows the limits of this host. The fair " +
    "baseline also validates messages, keeps sessions and saves a complete state file, as a node does.",
    "To compare two versions or settings, use their ratios to the baseline rather than absolute figures.",
  ],
  examples: {
    "paxos bench": "three nodes on this host, 64 clients",
    "paxos bench --clients 1 --master": "single-client latency with a master",
    "paxos bench --config test/paxos.json": "a running test cluster",
  },
}, async (given, terminal) => {
  const clients = integerInRange("--clients", given.clients ?? "64", 1, MAX_CLIENTS);
  const seconds = duration("--seconds", given.seconds ?? "5", 0.001, MAX_SECONDS) / 1000;
  await using stack = new AsyncDisposableStack();
  const subject = given.config === undefined
    ? await startCluster(given, stack)
    : await inspectCluster(given.config, given, terminal);
  if (given.config !== undefined) terminal.note(`writing the key ${KEY}, which is deleted unless you interrupt this`);
  const report = await measure(subject, clients, seconds);
  if (given.config !== undefined) await deleteKey(given.config, terminal);
  if (given.json) terminal.print(JSON.stringify(reportToJson(report)));
  else for (const line of reportLines(report)) terminal.print(line);
  return report.writes.ops > 0 ? EXIT.done : EXIT.unknown;
});

async function startCluster({ master, secret }: ClusterFlags, stack: AsyncDisposableStack): Promise<Subject> {
  const serveArgs = ["--quiet", ...master ? ["--master"] : []];
  const local = stack.use(new LocalCluster({ count: 3, secret, serveArgs }));
  await local.start();
  const { cluster, secretFile, pids } = local;
  const nodes = await addressesOf(Object.entries(local.nodes));
  return { cluster, nodes, secretFile, pids: [...pids.values()], mode: master ? "master" : "plain" };
}

/** Asks the nodes of a running cluster for their status. At least one must answer. */
function inspectCluster(configFile: string, { master, secret }: ClusterFlags, terminal: Terminal): Promise<Subject> {
  return withClient(terminal, configFile, async (client, { configuration: { cluster, nodes, secretFile } }) => {
    if (secret && secretFile === undefined) {
      throw new ConfigurationError("The cluster has no secret: omit --secret.");
    }
    const reports = await askNodes(client, { timeoutMs: STATUS_TIMEOUT_MS, reach: false });
    const answers = answersOf(reports);
    const mode = answers[0]?.mode;
    if (mode === undefined) throw new NetworkError("No node of the cluster responds: start it, or omit --config.");
    if (master && mode !== "master") {
      throw new ConfigurationError("The cluster runs without a master: omit --master.");
    }
    const addresses = await addressesOf(nodes);
    const isLocal = addresses.every(([, { hostname }]) => isLoopback(hostname)) && answers.length === reports.length;
    return { cluster, nodes: addresses, secretFile, pids: isLocal ? answers.map(({ pid }) => pid) : null, mode };
  });
}

async function deleteKey(configFile: string, terminal: Terminal): Promise<void> {
  const { outcome } = await withClient(terminal, configFile, (client) => client.kv.delete(KEY));
  if (outcome !== "chosen") {
    terminal.note(
      `warning: the key ${KEY} may remain, because the cluster refused or did not confirm its deletion. Delete it yourself`,
    );
  }
}

function addressesOf(nodes: Iterable<readonly [string, Parameters<typeof resolveAddress>[0]]>): Promise<NodeAt[]> {
  return Promise.all([...nodes].map(async ([name, address]) => [name, await resolveAddress(address)] as const));
}

async function measure(subject: Subject, clients: number, seconds: number): Promise<BenchReport> {
  const [writes, reads] = await measureLoad(subject, "", ["write", "read"], clients, seconds);
  const measureBaseline = async (level: Level, title: string) => {
    await using baseline = new Baseline();
    await baseline.start(level);
    return (await measureLoad(baseline, title, ["write"], clients, seconds))[0]!;
  };
  const bound = await measureBaseline("bare", "baseline, ");
  const fairBound = await measureBaseline("fair", "fair baseline, ");
  return { clients, seconds, mode: subject.mode, writes: writes!, reads: reads!, bound, fairBound };
}

async function measureLoad(
  { cluster, nodes, secretFile, pids }: Target,
  title: string,
  operations: readonly LoadOperation[],
  clients: number,
  seconds: number,
): Promise<Measured[]> {
  const security = secretFile === undefined
    ? undefined
    : await MessageSecurity.create(randomClientName(), readSecrets(secretFile));
  const socket = openSocket({ hostname: localAddress(nodes.map(([, address]) => address)), port: 0 });
  const load = new Load({ socket, cluster, nodes, security, clients, key: KEY, value: "v".repeat(VALUE_BYTES) });
  using progress = new Progress();
  let phase = "";
  const ticker = setInterval(() => progress.show(`${phase}: ${load.done.toLocaleString("en")} operations`), 200);
  try {
    const results: Measured[] = [];
    for (const operation of operations) {
      phase = `${title}${operation}s, warming up`;
      await load.run(operation, WARM_UP_MS);
      phase = `${title}${operation}s of ${clients} clients, ${seconds} s`;
      const before = pids && await resourceUsage(pids);
      const result = await load.run(operation, seconds * 1000);
      results.push(summarize(result, before, pids && await resourceUsage(pids)));
    }
    return results;
  } finally {
    clearInterval(ticker);
    load.close();
  }
}

function summarize(result: LoadResult, before: ResourceUsage[] | null, after: ResourceUsage[] | null): Measured {
  const { latenciesMs, elapsedMs, errors } = result;
  const ops = latenciesMs.length;
  const cpuOf = (uses: ResourceUsage[]): number => uses.reduce((sum, { cpuMs }) => sum + cpuMs, 0);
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

interface ResourceUsage {
  /** User plus system CPU time. */
  readonly cpuMs: number;
  readonly memoryBytes: number;
}

/** Linux counts a process's time in hundredths of a second. */
const TICK_MS = 10;

/** Returns each process's usage, or `null` if unavailable. Uses `cat` because Deno needs --allow-all for /proc. */
export async function resourceUsage(pids: readonly number[]): Promise<ResourceUsage[] | null> {
  if (Deno.build.os !== "linux") return null;
  const args = pids.flatMap((pid) => [`/proc/${pid}/stat`, `/proc/${pid}/status`]);
  const cat = new Deno.Command("cat", { args, stderr: "null" });
  const { success, stdout } = await cat.output().catch(() => ({ success: false, stdout: new Uint8Array() }));
  return success ? parseUsage(new TextDecoder().decode(stdout)) : null;
}

/** Parses each process's `stat` and `status`. The parenthesized name in `stat` may contain any character. */
function parseUsage(text: string): ResourceUsage[] {
  const times = [...text.matchAll(/^\d+ \(.*\) [A-Z](?: -?\d+){10} (\d+) (\d+) /gm)];
  const sizes = [...text.matchAll(/^VmRSS:\s+(\d+) kB$/gm)];
  return times.map(([, user, system], i) => ({
    cpuMs: (Number(user) + Number(system)) * TICK_MS,
    memoryBytes: Number(sizes[i]?.[1]) * 1024,
  }));
}
