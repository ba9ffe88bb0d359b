// Measures locks, sessions, listings and watches through Consul's API, beside three Consul servers on the same disk
// (TMPDIR). It runs in a network namespace, which needs root on Linux, and takes consul from the PATH.
//
//   deno task bench coordination [--rounds 5] [--warm-up-rounds 1] [--only REGEXP] [--systems consul,default,master]
//                                [--against VERSION|CHECKOUT]...
//
// `--only` selects rows by their title, and `--systems` columns. Each `--against` adds the selected modes of another
// version. The figures of every round go to stderr.
import { parseArgs } from "node:util";
import { enterPrivateNetwork } from "../network/shaping.ts";
import { all } from "../server/consul/programs.ts";
import { optionsOf } from "../torture/deploys/script.ts";
import { ConsulClient } from "./consul_client.ts";
import { startConsulCluster } from "./consul_cluster.ts";
import { fill, type Folder, type Nodes, WORKLOADS } from "./coordination_workloads.ts";
import { takeTurns } from "./rounds.ts";
import { type CostRow, formatCosts, parseCount, parseSystems, selectRows, variantsOf } from "./selection.ts";
import { leaderOf, startPaxos } from "./systems.ts";
import { figure, median } from "./table.ts";
import { fetchPackagesOf } from "./versions.ts";

interface System {
  readonly heading: string;
  readonly httpPorts: readonly number[];
  leader(): Promise<number>;
}

const options = optionsOf("tests/bench/coordination.ts", () => {
  const { values } = parseArgs({
    args: Deno.args,
    options: {
      rounds: { type: "string", default: "5" },
      "warm-up-rounds": { type: "string", default: "1" },
      only: { type: "string", default: "" },
      systems: { type: "string", default: "consul,default,master" },
      against: { type: "string", multiple: true },
    },
  });
  return {
    against: values.against,
    rounds: parseCount("rounds", values.rounds),
    warmUpRounds: parseCount("warm-up-rounds", values["warm-up-rounds"]),
    workloads: selectRows(WORKLOADS, values.only),
    ...parseSystems(values, "consul"),
  };
});

async function startSystems(stack: AsyncDisposableStack): Promise<System[]> {
  const systems: System[] = [];
  if (options.withPeer) {
    const consul = stack.use(await startConsulCluster());
    systems.push({ ...consul, heading: `Consul ${consul.version}` });
  }
  for (const { heading, flags, program } of await variantsOf(options, stack)) {
    const paxos = stack.use(await startPaxos({ serveArgs: ["--quiet", ...flags], http: true, program }));
    systems.push({ ...paxos, heading, leader: () => leaderOf(paxos.cluster) });
  }
  return systems;
}

async function runOn<T>(system: System, work: (nodes: Nodes) => Promise<T>): Promise<T> {
  const { heading, httpPorts } = system;
  const leader = await system.leader();
  if (leader < 0) throw new Error(`${heading} has no leader. Is the host busy?`);
  try {
    return await work(httpPorts.map((_, i) => new ConsulClient(httpPorts[(leader + i) % httpPorts.length]!)));
  } catch (cause) {
    throw new Error(`${heading} has failed`, { cause });
  }
}

async function measure(systems: readonly System[]): Promise<CostRow[]> {
  const filled = new Set<Folder>();
  const rows: CostRow[] = [];
  for (const { title, folder, run, verify } of options.workloads) {
    console.error(title);
    if (folder && !filled.has(folder)) {
      await all(systems.map((system) => runOn(system, (nodes) => fill(nodes, folder))));
      filled.add(folder);
    }
    if (verify) await all(systems.map((system) => runOn(system, verify)));
    await takeTurns(systems, options.warmUpRounds, (system) => runOn(system, run));
    const timesMs = await takeTurns(systems, options.rounds, (system) => runOn(system, run));
    systems.forEach(({ heading }, i) => console.error(`  ${heading}: ${timesMs[i]!.map(figure).join("  ")}`));
    rows.push([title, timesMs.map(median)]);
  }
  return rows;
}

await enterPrivateNetwork({ removesTemporaryFiles: true, prepare: () => fetchPackagesOf(options.against) });
await using stack = new AsyncDisposableStack();
const systems = await startSystems(stack);
const headings = systems.map(({ heading }) => heading);
console.log(formatCosts("Time, ms", headings, await measure(systems), options.withPeer ? "Consul" : undefined));
