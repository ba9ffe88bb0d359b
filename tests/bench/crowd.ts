// Many clients, each with a connection or datagrams of its own. They connect, write all at once, and then once per second:
//
//   deno task crowd [--clients 1500,5000] [--ways datagrams,connections,http,library] [--writes 5] [--runs 1] [--keys N]
//                   [--timeout SECONDS] [--starved] [--plain] [--systems paxos,etcd,bare,fair] [--etcd PATH]
//
// With `--starved` each node runs for 10 ms in every 100. Counts are sums over the runs, and the other figures are medians.
// Fails if one write in a thousand ends as unknown. The shell must allow enough open files: `ulimit -n 20000`.
import { Bound } from "../../src/cli/bench/bound.ts";
import { percentile } from "../../src/cli/bench/load.ts";
import { usesOf } from "../../src/cli/bench/processes.ts";
import { PaxosClient } from "../../src/client/client.ts";
import { etcdRequest, grpcWriter, httpWriter, sessionWriter, type Writer } from "./crowd_clients.ts";
import { EtcdCluster } from "./etcd_cluster.ts";
import { option, startPaxos, VALUE } from "./systems.ts";
import { median, printTable } from "./table.ts";

const writes = Number(option("writes", "5"));
const timeoutMs = Number(option("timeout", "10")) * 1000;
const serveArgs = Deno.args.includes("--plain") ? [] : ["--master"];

/** Stops and continues the processes from another one, whose timers the clients do not delay. */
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

/** The ways over which other systems can be asked. */
const WAYS: Readonly<Record<string, readonly string[]>> = {
  etcd: ["connections", "http"],
  bare: ["datagrams"],
  fair: ["datagrams"],
};

interface Target {
  readonly pids: readonly number[];
  readonly writer: (index: number) => Promise<Writer>;
}

async function start(name: string, way: string, running: AsyncDisposableStack): Promise<Target> {
  if (name === "etcd") {
    const etcd = running.adopt(EtcdCluster.start(option("etcd", "etcd")), (etcd) => etcd.close());
    const leader = await etcd.leader();
    return {
      pids: etcd.children.map(({ pid }) => pid),
      writer: (i) => way === "http" ? httpWriter(etcd.ports[i % 3]!, etcdRequest) : grpcWriter(leader, VALUE),
    };
  }
  if (name === "bare" || name === "fair") {
    const { pids, cluster, nodes } = running.use(await Bound.start(name));
    return { pids, writer: () => sessionWriter("datagrams", cluster, nodes[0]![1].port) };
  }
  if (name !== "paxos") throw new Error(`There is no system ${name}: use paxos, etcd, bare or fair`);
  const system = running.use(await startPaxos({ serveArgs, http: way === "http", keys: Number(option("keys", "0")) }));
  const { cluster: { cluster, nodes }, httpPorts, pids } = system;
  // This process would take seconds to connect again while it is busy, so connections go to the master from the start.
  const master = way === "connections" ? (await system.cluster.client.status("A"))?.master : null;
  const writer = async (i: number): Promise<Writer> => {
    if (way === "http") return httpWriter(httpPorts[i % 3]!);
    if (way === "datagrams" || way === "connections") {
      return sessionWriter(way, cluster, nodes[master ?? "ABC"[i % 3]!]!.port);
    }
    const client = await PaxosClient.open({ cluster, nodes });
    return {
      write: async (value) => (await client.propose(value, { timeoutMs })).outcome,
      close: () => client.close(),
    };
  };
  return { pids, writer };
}

async function measure(system: string, way: string, clients: number) {
  await using running = new AsyncDisposableStack();
  const { pids, writer } = await start(system, way, running);
  const writers = await Promise.all(Array.from({ length: clients }, (_, i) => writer(i)));
  await using _starver = Deno.args.includes("--starved") ? starve(pids) : null;
  const told = { chosen: 0, not_chosen: 0, unknown: 0 };
  const latenciesMs: number[] = [];
  const beganMs = performance.now();
  await Promise.all(writers.map(async (writer, i) => {
    for (let count = 0; count < writes; count++) {
      const waitMs = beganMs + (count + i / clients) * 1000 - performance.now();
      if (count > 0 && waitMs > 0) await new Promise((resolve) => setTimeout(resolve, waitMs));
      const askedMs = performance.now();
      told[await writer.write(VALUE, timeoutMs)]++;
      latenciesMs.push(performance.now() - askedMs);
    }
  }));
  const seconds = (performance.now() - beganMs) / 1000;
  const megabytes = Math.max(...(await usesOf(pids))!.map(({ memoryBytes }) => memoryBytes / 1e6));
  for (const writer of writers) writer.close();
  const sorted = Float64Array.from(latenciesMs).sort();
  if (system === "paxos" && told.unknown * 1000 >= sorted.length) Deno.exitCode = 1;
  return { ...told, seconds, p50: percentile(sorted, 50)!, p99: percentile(sorted, 99)!, megabytes };
}

const cases = option("clients", "1500,5000").split(",").map(Number).flatMap((clients) =>
  option("ways", "datagrams,connections,http").split(",").flatMap((way) =>
    option("systems", "paxos").split(",").filter((system) => WAYS[system]?.includes(way) ?? true).map((system) => {
      return { clients, way, system, runs: [] as Awaited<ReturnType<typeof measure>>[] };
    })
  )
);
for (let run = 0; run < Number(option("runs", "1")); run++) {
  for (const { system, way, clients, runs } of cases) runs.push(await measure(system, way, clients));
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
  ...cases.map(({ clients, way, system, runs }) => [
    clients,
    way,
    system,
    ...(["chosen", "not_chosen", "unknown"] as const).map((what) => runs.reduce((sum, run) => sum + run[what], 0)),
    ...(["seconds", "p50", "p99", "megabytes"] as const).map((what) => median(runs.map((run) => run[what]))),
  ]),
]);
// The shared sockets would keep the process alive.
Deno.exit();
