// Measures a cluster that has never been busy, beside etcd on the same disk (TMPDIR): its idle CPU time and memory, and
// the latency of occasional requests. It runs in a network namespace, which needs root on Linux.
//
//   deno task bench quiet [--settle-seconds 30] [--idle-seconds 60] [--writes 100] [--only REGEXP]
//                         [--systems etcd,default,master] [--against VERSION|CHECKOUT]... [--etcd PATH]
//
// `--only` selects among `idle`, `latency` and `memory`, and `--systems` columns. Each `--against` adds the selected
// modes of another version.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { parseArgs } from "node:util";
import { Random } from "../../src/machine/define/random.ts";
import { runOrThrow } from "../network/hosts.ts";
import { enterPrivateNetwork } from "../network/shaping.ts";
import { sleep } from "../support/until.ts";
import { optionsOf } from "../torture/deploys/script.ts";
import { HttpConnection, type HttpRequest } from "../torture/http_connection.ts";
import { EtcdCluster, etcdVersion } from "./etcd_cluster.ts";
import { call, EtcdConnection, field } from "./etcd_connection.ts";
import { percentile, takeTurns, timed } from "./rounds.ts";
import {
  type CostRow,
  formatCosts,
  parseCount,
  parseSystems,
  selectRows,
  type Variant,
  variantsOf,
} from "./selection.ts";
import { cpuMsOf, largestMemoryMbOf, startPaxos } from "./systems.ts";
import { fetchPackagesOf } from "./versions.ts";

/** With addresses in 127.0.0.0/8, an idle cluster would not keep its leader as a deployed one does. */
const HOST = "10.77.0.1";
/** The mean time between two requests to one cluster. */
const INTERVAL_MS = 350;
const TIMEOUT_MS = 10_000;
const SEED = 1;

/** A connection to one node. Each method tells whether it succeeded. */
interface Client {
  put(value: string): Promise<boolean>;
  /** A linearizable read. */
  get(expected: string): Promise<boolean>;
}

interface System {
  readonly heading: string;
  readonly pids: readonly number[];
  connect(node: number, stack: DisposableStack): Promise<Client>;
}

const MEASUREMENTS = [
  { title: "idle", measure: measureIdleCpu },
  { title: "latency", measure: measureLatency },
  { title: "memory", measure: measureMemory },
];

const options = optionsOf("tests/bench/quiet.ts", () => {
  const { values } = parseArgs({
    args: Deno.args,
    options: {
      "settle-seconds": { type: "string", default: "30" },
      "idle-seconds": { type: "string", default: "60" },
      writes: { type: "string", default: "100" },
      only: { type: "string", default: "" },
      systems: { type: "string", default: "etcd,default,master" },
      against: { type: "string", multiple: true },
      etcd: { type: "string", default: "etcd" },
    },
  });
  return {
    ...values,
    settleSeconds: parseCount("settle-seconds", values["settle-seconds"]),
    idleSeconds: parseCount("idle-seconds", values["idle-seconds"]),
    writes: parseCount("writes", values.writes),
    measurements: selectRows(MEASUREMENTS, values.only),
    ...parseSystems(values, "etcd", values.etcd),
  };
});

async function startEtcd(stack: AsyncDisposableStack): Promise<System> {
  const cluster = stack.adopt(EtcdCluster.start(options.etcd), (cluster) => cluster.close());
  await cluster.leader();
  return {
    heading: etcdVersion(options.etcd),
    pids: cluster.children.map(({ pid }) => pid),
    async connect(node, connections) {
      const connection = connections.adopt(await EtcdConnection.open(cluster.ports[node]!), (open) => open.close());
      return {
        put: async (value) => await connection.ask(call("Put", field(1, "key"), field(2, value))) !== null,
        async get(expected) {
          const reply = await connection.ask(call("Range", field(1, "key")));
          return reply !== null && Buffer.from(reply).includes(expected);
        },
      };
    },
  };
}

async function startVariant({ heading, flags, program }: Variant, stack: AsyncDisposableStack): Promise<System> {
  const { pids, httpPorts, token } = stack.use(
    await startPaxos({ serveArgs: ["--quiet", ...flags], program, host: HOST, http: true, secret: true }),
  );
  const headers = { authorization: `Bearer ${token}` };
  return {
    heading,
    pids,
    async connect(node, connections) {
      const connection = connections.adopt(new HttpConnection(httpPorts[node]!), (open) => open.close());
      await connection.open();
      const answers = async (request: HttpRequest, expected: string) => {
        const result = await connection.ask({ ...request, headers }, TIMEOUT_MS);
        return result.status === 200 && result.body.trim() === expected;
      };
      return {
        put: (body) => answers({ method: "PUT", path: "/v1/kv/key", body }, "true"),
        get: (expected) => answers({ method: "GET", path: "/v1/kv/key?consistent&raw" }, expected),
      };
    },
  };
}

async function measureIdleCpu(systems: readonly System[]): Promise<CostRow[]> {
  const rates = await Promise.all(systems.map(async ({ pids }) => {
    const beforeMs = await cpuMsOf(pids);
    await sleep(options.idleSeconds * 1000);
    return (await cpuMsOf(pids) - beforeMs) / options.idleSeconds;
  }));
  return [["idle CPU time, ms per second", rates]];
}

/** Writes and reads alternate. Each goes to a random node, and all systems get the same sequence. */
async function measureLatency(systems: readonly System[]): Promise<CostRow[]> {
  using stack = new DisposableStack();
  const users = await Promise.all(systems.map(async ({ heading, connect }) => {
    const clients = await Promise.all([0, 1, 2].map((node) => connect(node, stack)));
    return { heading, clients, random: new Random(SEED), requests: 0 };
  }));
  const samples = await takeTurns(users, 2 * options.writes, async (user) => {
    const { heading, clients, random } = user;
    const number = user.requests++;
    const operation = number % 2 === 0 ? "put" : "get";
    const value = String(Math.floor(number / 2)).padStart(100, "0");
    const client = clients[random.below(clients.length)]!;
    // A fixed pause could fall into step with a system's heartbeats.
    await sleep(random.between(INTERVAL_MS / 2, INTERVAL_MS * 3 / 2) / systems.length);
    const { ms, result } = await timed(() => client[operation](value));
    assert(result, `${heading}: a ${operation} has failed, or returned a wrong answer`);
    return { operation, ms };
  });
  return ["put", "get"].flatMap((name): CostRow[] => {
    const latenciesMs = samples.map((own) => own.filter(({ operation }) => operation === name).map(({ ms }) => ms));
    return [
      [`${name}: median, ms`, latenciesMs.map((own) => percentile(own, 50))],
      [`${name}: 90th percentile, ms`, latenciesMs.map((own) => percentile(own, 90))],
    ];
  });
}

async function measureMemory(systems: readonly System[]): Promise<CostRow[]> {
  return [["memory of the largest node, MB", await Promise.all(systems.map(({ pids }) => largestMemoryMbOf(pids)))]];
}

await enterPrivateNetwork({ removesTemporaryFiles: true, prepare: () => fetchPackagesOf(options.against) });
await runOrThrow("ip", "address", "add", `${HOST}/32`, "dev", "lo");
await using stack = new AsyncDisposableStack();
const systems = options.withPeer ? [await startEtcd(stack)] : [];
for (const variant of await variantsOf(options, stack)) systems.push(await startVariant(variant, stack));
console.error("settling");
await sleep(options.settleSeconds * 1000);
const rows: CostRow[] = [];
for (const { title, measure } of options.measurements) {
  console.error(title);
  rows.push(...await measure(systems));
}
const headings = systems.map(({ heading }) => heading);
console.log(formatCosts("Measurement", headings, rows, options.withPeer ? "etcd" : undefined));
