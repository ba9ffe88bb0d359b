// Measures latency when the nodes are apart, beside etcd and optionally another version, on the same disk (TMPDIR).
// Each node has a network namespace of its own, which needs root on Linux. A client is on its node's host, so a figure
// is what the cluster adds.
//
//   deno task bench distance [--rtt 2,20] [--nodes 3,5] [--rounds 2] [--only REGEXP] [--systems etcd,default,master]
//                            [--against VERSION|CHECKOUT]... [--etcd PATH]
//
// It prints a table for each number of nodes and each round trip in milliseconds, in about four minutes each. `--only`
// selects rows by their title, and `--systems` columns. Each `--against` adds the selected modes of another version.
// More `--rounds` give more samples: a round has 20 writes in the rows "now and then", three kills in the last row, and
// 1.5 seconds in the others. `--rtt 0` joins the hosts without a delay.
import { parseArgs } from "node:util";
import { Random } from "../../src/machine/define/random.ts";
import { Hosts } from "../network/hosts.ts";
import { calibrateDelay, measureRoundTrip } from "../network/round_trip.ts";
import { enterPrivateNetwork } from "../network/shaping.ts";
import { sleep } from "../support/until.ts";
import {
  type DistantCluster,
  type LocalClient,
  type Placement,
  startDistantEtcd,
  startDistantPaxos,
} from "./distant_clusters.ts";
import { measureOutages } from "./distant_outages.ts";
import { etcdVersion } from "./etcd_cluster.ts";
import { percentile, takeTurns } from "./rounds.ts";
import { parseCount, parseSystems, selectRows, variantsOf } from "./selection.ts";
import { formatTable, withBestInBold } from "./table.ts";
import { fetchPackagesOf } from "./versions.ts";

const SEED = 1;
const ROUND_MS = 1500;
const OCCASIONAL_WRITES_PER_ROUND = 20;
/** The shortest time between two occasional writes. */
const MIN_INTERVAL_MS = 350;
/** The longest time between two occasional writes. */
const MAX_INTERVAL_MS = 1050;
const WARM_UP = { clientsPerNode: 8, put: 3000, get: 500 };
/** Outlasts the time in which new peers also use TCP. */
const SETTLE_MS = 3000;
/** On shorter links, disks and CPUs take so much of the time that milliseconds say more than round trips. */
const MIN_UNIT_MS = 10;

type Operation = "put" | "get";

interface Workload {
  readonly title: string;
  readonly operation: Operation;
  /** `clients` is the number at each of these nodes. */
  readonly at: "leader" | "follower" | "all nodes";
  readonly clients: number;
  /**
   * The mean pause of each client in round trips. If "occasional", the cluster gets single writes instead, and with
   * "outage" one after each kill.
   */
  readonly pause: number | "occasional" | "outage";
}

const WORKLOADS: readonly Workload[] = [
  { title: "put, now and then, at the leader", operation: "put", at: "leader", clients: 1, pause: "occasional" },
  { title: "put, now and then, at changing nodes", operation: "put", at: "all nodes", clients: 1, pause: "occasional" },
  { title: "put, 1 client, at the leader", operation: "put", at: "leader", clients: 1, pause: 0 },
  // Without a pause, the clients would fall into step, and none would arrive while an instance is being decided.
  { title: "put, 16 clients, at the leader", operation: "put", at: "leader", clients: 16, pause: 1 },
  { title: "put, 1 client per node", operation: "put", at: "all nodes", clients: 1, pause: 5 },
  { title: "put, 8 clients per node", operation: "put", at: "all nodes", clients: 8, pause: 1 },
  { title: "put, 16 clients without pauses, at the leader", operation: "put", at: "leader", clients: 16, pause: 0 },
  { title: "put, 16 clients without pauses, at a follower", operation: "put", at: "follower", clients: 16, pause: 0 },
  { title: "put, 8 clients per node, without pauses", operation: "put", at: "all nodes", clients: 8, pause: 0 },
  { title: "get, 1 client, at a follower", operation: "get", at: "follower", clients: 1, pause: 0 },
  // This comes last, because a restarted node is cold.
  { title: "put, after `kill -9` of the leader", operation: "put", at: "follower", clients: 1, pause: "outage" },
];

interface Layout {
  readonly nodes: number;
  readonly roundTripMs: number;
}

interface System {
  readonly heading: string;
  start(placement: Placement): Promise<DistantCluster>;
}

interface RunningSystem extends Layout {
  readonly heading: string;
  readonly cluster: DistantCluster;
}

function parseOptions() {
  try {
    const { values } = parseArgs({
      args: Deno.args,
      options: {
        rtt: { type: "string", default: "2,20" },
        nodes: { type: "string", default: "3,5" },
        rounds: { type: "string", default: "2" },
        only: { type: "string", default: "" },
        systems: { type: "string", default: "etcd,default,master" },
        against: { type: "string", multiple: true },
        etcd: { type: "string", default: "etcd" },
      },
    });
    const roundTripsMs = values.rtt.split(",").map(Number);
    const nodeCounts = values.nodes.split(",").map(Number);
    if (!roundTripsMs.every((ms) => ms === 0 || (ms >= 1 && ms <= 100))) {
      throw new Error("--rtt takes 0 or milliseconds from 1 to 100, as in --rtt 2,20");
    }
    if (!nodeCounts.every((count) => [3, 5, 7].includes(count))) {
      throw new Error("--nodes takes 3, 5 or 7, as in --nodes 3,5");
    }
    const layouts = nodeCounts.flatMap((nodes) => roundTripsMs.map((roundTripMs): Layout => ({ nodes, roundTripMs })));
    return {
      ...values,
      layouts,
      rounds: parseCount("rounds", values.rounds),
      workloads: selectRows(WORKLOADS, values.only),
      ...parseSystems(values, "etcd", values.etcd),
    };
  } catch (error) {
    console.error(`error: ${(error as Error).message}\nThe options are at the top of tests/bench/distance.ts.`);
    Deno.exit(2);
  }
}

/** etcd comes first, if it takes part. */
async function selectSystems(stack: AsyncDisposableStack): Promise<System[]> {
  const { etcd, withPeer } = options;
  const paxos = (await variantsOf(options, stack)).map(({ heading, program, flags }): System => ({
    heading,
    start: (placement) => startDistantPaxos(placement, program, flags),
  }));
  if (!withPeer) return paxos;
  return [{ heading: etcdVersion(etcd), start: (placement) => startDistantEtcd(placement, etcd) }, ...paxos];
}

/** Connects `count` clients to each of the nodes that `at` names. */
async function connect(
  stack: DisposableStack,
  { cluster, nodes }: RunningSystem,
  at: Workload["at"],
  count: number,
): Promise<LocalClient[]> {
  const leader = await cluster.leader();
  const offsets = { "leader": [0], "follower": [1], "all nodes": [...Array(nodes).keys()] }[at];
  const clients: LocalClient[] = [];
  for (const offset of offsets) {
    for (let i = 0; i < count; i++) clients.push(stack.use(await cluster.connect((leader + offset) % nodes)));
  }
  return clients;
}

let requests = 0;

/** Returns the latency of one request in milliseconds. Each client has its own key, and each put a new value. */
async function timed({ heading }: RunningSystem, client: LocalClient, operation: Operation, key: number) {
  const value = String(requests++).padStart(100, "0");
  const sentMs = performance.now();
  try {
    await client[operation](`k${key}`, value);
  } catch (error) {
    throw new Error(`${heading}: ${(error as Error).message}`);
  }
  return performance.now() - sentMs;
}

async function warmUp(system: RunningSystem): Promise<void> {
  using stack = new DisposableStack();
  const clients = await connect(stack, system, "all nodes", WARM_UP.clientsPerNode);
  for (const operation of ["put", "get"] as const) {
    let started = 0;
    await Promise.all(clients.map(async (client, key) => {
      while (started++ < WARM_UP[operation]) await timed(system, client, operation, key);
    }));
  }
}

/** Returns the latencies of one round. */
async function steadyLoad(system: RunningSystem, workload: Workload, pause: number, round: number): Promise<number[]> {
  using stack = new DisposableStack();
  const clients = await connect(stack, system, workload.at, workload.clients);
  // The cluster was idle during the others' turns, and may need a few instances to settle on a leader.
  const fromMs = performance.now() + 100 + 15 * system.roundTripMs;
  const latenciesMs: number[] = [];
  await Promise.all(clients.map(async (client, key) => {
    const random = new Random(SEED + round, key);
    while (true) {
      if (pause > 0) await sleep(random.between(0, 2 * pause * system.roundTripMs));
      const sentMs = performance.now();
      if (sentMs >= fromMs + ROUND_MS) return;
      const latencyMs = await timed(system, client, workload.operation, key);
      if (sentMs >= fromMs) latenciesMs.push(latencyMs);
    }
  }));
  return latenciesMs;
}

/**
 * Returns the latencies by system. All follow the same schedule, shifted so that their writes do not compete for the
 * host.
 */
async function occasionalLoad(systems: readonly RunningSystem[], { at, operation }: Workload): Promise<number[][]> {
  using stack = new DisposableStack();
  const clients: LocalClient[][] = [];
  for (const system of systems) clients.push(await connect(stack, system, at, 1));
  const beganMs = performance.now();
  return await Promise.all(systems.map(async (system, index) => {
    const own = clients[index]!;
    const random = new Random(SEED);
    const latenciesMs = [] as number[];
    // The first pause is longer, so that the cluster no longer counts as being under load.
    let dueMs = beganMs + MAX_INTERVAL_MS + MIN_INTERVAL_MS * index / systems.length;
    for (let turn = 0; latenciesMs.length < options.rounds * OCCASIONAL_WRITES_PER_ROUND;) {
      turn = (turn + 1 + random.below(own.length - 1)) % own.length;
      await sleep(Math.max(0, dueMs - performance.now()));
      latenciesMs.push(await timed(system, own[turn]!, operation, 0));
      dueMs += random.between(MIN_INTERVAL_MS, MAX_INTERVAL_MS);
    }
    return latenciesMs;
  }));
}

/** Returns the latencies by system. */
async function measure(systems: readonly RunningSystem[], workload: Workload): Promise<number[][]> {
  const { pause } = workload;
  if (pause === "occasional") return await occasionalLoad(systems, workload);
  let turns = 0;
  const round = (system: RunningSystem) => {
    const number = Math.floor(turns++ / systems.length);
    return pause === "outage"
      ? measureOutages(system.cluster, system.nodes, new Random(SEED + number))
      : steadyLoad(system, workload, pause, number);
  };
  return (await takeTurns(systems, options.rounds, round)).map((rounds) => rounds.flat());
}

/** Returns the medians of the systems, and then their 95th percentiles. */
function formatLatencies(latenciesMs: readonly number[][], format: (ms: number) => string): string[] {
  return [50, 95].flatMap((percent) =>
    withBestInBold(latenciesMs.map((own) => percentile(own, percent)), "lower", format)
  );
}

/** Returns the table for one layout, with its caption. */
async function compare(selected: readonly System[], layout: Layout): Promise<string> {
  const { nodes, roundTripMs } = layout;
  const caption = `${nodes} nodes, round trip of ${roundTripMs} ms`;
  console.error(`${caption}: starting and warming up`);
  await using stack = new AsyncDisposableStack();
  const root = stack.adopt(Deno.makeTempDirSync(), (path) => Deno.removeSync(path, { recursive: true }));
  const hosts = stack.use(await Hosts.create(nodes + 1, roundTripMs && await calibrateDelay(roundTripMs), nodes + 1));
  if (roundTripMs > 0 && !await hosts.prioritizeRouter()) {
    console.error("warning: chrt was refused, so load will lengthen the round trip");
  }
  const systems: RunningSystem[] = [];
  for (const [index, { heading, start }] of selected.entries()) {
    const placement = { hosts, port: 2000 + 10 * index, directory: Deno.makeTempDirSync({ dir: root }) };
    systems.push({ ...layout, heading, cluster: stack.use(await start(placement)) });
  }
  for (const system of systems) await warmUp(system);
  await sleep(SETTLE_MS);

  const measuredMs = await measureRoundTrip(hosts);
  if (roundTripMs > 0 && Math.abs(measuredMs / roundTripMs - 1) > 0.1) {
    console.error(`warning: the round trip takes ${measuredMs.toFixed(2)} ms. Is the host busy?`);
  }
  const [unit, unitMs] = roundTripMs < MIN_UNIT_MS ? ["milliseconds", 1] : ["round trips", measuredMs];
  const rows = [[
    "Workload",
    ...["Median", "p95"].flatMap((name) => systems.map(({ heading }) => `${name}: ${heading}`)),
  ]];
  for (const workload of options.workloads) {
    console.error(`  ${workload.title}`);
    rows.push([workload.title, ...formatLatencies(await measure(systems, workload), (ms) => (ms / unitMs).toFixed(2))]);
  }
  return `${caption} (measured: ${Math.max(measuredMs, 0).toFixed(2)} ms). Latency in ${unit}:\n\n${
    formatTable(rows)
  }\n`;
}

const options = parseOptions();
await enterPrivateNetwork({ removesTemporaryFiles: true, prepare: () => fetchPackagesOf(options.against) });
try {
  await using stack = new AsyncDisposableStack();
  const systems = await selectSystems(stack);
  for (const layout of options.layouts) console.log(await compare(systems, layout));
} catch (error) {
  console.error(`error: ${error instanceof SuppressedError ? Deno.inspect(error) : (error as Error).message}`);
  Deno.exit(1);
}
