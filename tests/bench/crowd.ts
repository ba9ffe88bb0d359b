// Thousands of independent clients connect, write simultaneously, and then write once per second:
//
//   deno task bench crowd [--clients 1500,5000] [--ways datagrams,connections,http,library] [--writes 5] [--runs 1]
//     [--keys N]
//                         [--timeout SECONDS] [--starved] [--plain] [--systems paxos,etcd,bare,fair] [--etcd PATH]
//
// With `--starved` each node runs for 10 ms in every 100. Counts are sums over the runs, and the other figures are
// medians. Fails if one write in a thousand ends as unknown. The shell must allow enough open files: `ulimit -n 20000`.
import { Baseline } from "../../src/cli/bench/baseline.ts";
import { percentile } from "../../src/cli/bench/load.ts";
import { resourceUsage } from "../../src/cli/bench/bench.ts";
import { PaxosClient } from "../../src/client/client.ts";
import { etcdRequest, grpcWriter, httpWriter, sessionWriter, type Writer } from "./crowd_clients.ts";
import { EtcdCluster } from "./etcd_cluster.ts";
import { option, startPaxos, VALUE } from "./systems.ts";
import { median, printTable } from "./table.ts";

const writes = Number(option("writes", "5"));
const timeoutMs = Number(option("timeout", "10")) * 1000;
const serveArgs = Deno.args.includes("--plain") ? [] : ["--master"];

/** Throttles processes with SIGSTOP and SIGCONT. Runs in a child process, so that the clients cannot delay it. */
function starve(pids: readonly number[]): Deno.ChildProcess {
  const program = `for (const cell = new Int32Array(new SharedArrayBuffer(4));;) {
    for (const pid of [${pids}]) {
      Deno.kill(pid, "SIGCONT");
      Atomics.wait(cell, 0, 0, 10);
      Deno.kill(pid, "SIGSTOP");
    }
    Atomics.wait(cell, 0, 0, ${100 - 10 * pids.length});
  }`;
  return new Deno.Command(Deno.execPath(), { args: ["eval", "--no-config", program] }).spawn();
}

/** The transports that each of the other systems supports. */
const TRANSPORTS: Readonly<Record<string, readonly string[]>> = {
  etcd: ["connections", "http"],
  bare: ["datagrams"],
  fair: ["datagrams"],
};

interface Target {
  readonly pids: readonly number[];
  readonly writer: (index: number) => Promise<Writer>;
}

async function start(name: string, transport: string, running: AsyncDisposableStack): Promise<Target> {
  if (name === "etcd") {
    const etcd = running.adopt(EtcdCluster.start(option("etcd", "etcd")), (etcd) => etcd.close());
    const leader = await etcd.leader();
    return {
      pids: etcd.children.map(({ pid }) => pid),
      writer: (i) => transport === "http" ? httpWriter(etcd.ports[i % 3]!, etcdRequest) : grpcWriter(leader, VALUE),
    };
  }
  if (name === "bare" || name === "fair") {
    const baseline = running.use(new Baseline());
    await baseline.start(name);
    const { pids, cluster, nodes } = baseline;
    return { pids, writer: () => sessionWriter("datagrams", cluster, nodes[0]![1].port) };
  }
  if (name !== "paxos") throw new Error(`Unknown system ${name}: use paxos, etcd, bare or fair`);
  const system = running.use(
    await startPaxos({ serveArgs, http: transport === "http", keys: Number(option("keys", "0")) }),
  );
  const { cluster: { cluster, nodes }, httpPorts, pids } = system;
  // Connect straight to the master: under load, this process would take seconds to follow a redirect.
  const master = transport === "connections" ? (await system.cluster.client.status("A"))?.master : null;
  const writer = async (i: number): Promise<Writer> => {
    if (transport === "http") return httpWriter(httpPorts[i % 3]!);
    if (transport === "datagrams" || transport === "connections") {
      return sessionWriter(transport, cluster, nodes[master ?? "ABC"[i % 3]!]!.port);
    }
    const client = await PaxosClient.open({ cluster, nodes });
    return {
      write: async (value) => (await client.propose(value, { timeoutMs })).outcome,
      close: () => client.close(),
    };
  };
  return { pids, writer };
}

async function measure(system: string, transport: string, clients: number) {
  await using running = new AsyncDisposableStack();
  const { pids, writer } = await start(system, transport, running);
  const writers = await Promise.all(Array.from({ length: clients }, (_, i) => writer(i)));
  await using _starver = Deno.args.includes("--starved") ? starve(pids) : null;
  const outcomes = { chosen: 0, not_chosen: 0, unknown: 0 };
  const latenciesMs: number[] = [];
  const beganMs = performance.now();
  await Promise.all(writers.map(async (writer, i) => {
    for (let count = 0; count < writes; count++) {
      const waitMs = beganMs + (count + i / clients) * 1000 - performance.now();
      if (count > 0 && waitMs > 0) await new Promise((resolve) => setTimeout(resolve, waitMs));
      const sentMs = performance.now();
      outcomes[await writer.write(VALUE, timeoutMs)]++;
      latenciesMs.push(performance.now() - sentMs);
    }
  }));
  const seconds = (performance.now() - beganMs) / 1000;
  const megabytes = Math.max(...(await resourceUsage(pids))!.map(({ memoryBytes }) => memoryBytes / 1e6));
  for (const writer of writers) writer.close();
  const sorted = Float64Array.from(latenciesMs).sort();
  if (system === "paxos" && outcomes.unknown * 1000 >= sorted.length) Deno.exitCode = 1;
  return { ...outcomes, seconds, p50: percentile(sorted, 50)!, p99: percentile(sorted, 99)!, megabytes };
}

const cases = option("clients", "1500,5000").split(",").map(Number).flatMap((clients) =>
  option("ways", "datagrams,connections,http").split(",").flatMap((transport) =>
    option("systems", "paxos").split(",").filter((system) => TRANSPORTS[system]?.includes(transport) ?? true).map(
      (system) => {
        return { clients, transport, system, runs: [] as Awaited<ReturnType<typeof measure>>[] };
      },
    )
  )
);
for (let run = 0; run < Number(option("runs", "1")); run++) {
  for (const { system, transport, clients, runs } of cases) runs.push(await measure(system, transport, clients));
}
printTable([
  [
    "clients",
    "over",
    "system",
    "chosen",
    "not chosen",
    "unknown",
    "seconds",
    "median, ms",
    "p99, ms",
    "largest node, MB",
  ],
  ...cases.map(({ clients, transport, system, runs }) => [
    clients,
    transport,
    system,
    ...(["chosen", "not_chosen", "unknown"] as const).map((what) => runs.reduce((sum, run) => sum + run[what], 0)),
    ...(["seconds", "p50", "p99", "megabytes"] as const).map((what) => median(runs.map((run) => run[what]))),
  ]),
]);
// The shared sockets would keep the process alive.
Deno.exit();
