// Prints commit latency and packet counts by round-trip time: without a master, with one, and for etcd if installed.
//
//   deno task bench round-trips [ROUND_TRIP_MS...] [--commits COUNT] [--etcd PATH]
import { parseArgs } from "node:util";
import { memberArguments } from "../bench/etcd_cluster.ts";
import { measureCommits } from "./commits.ts";
import { Hosts, NAMESPACES } from "./hosts.ts";
import { CLIENT, MultiHostCluster, SERVERS } from "./multi_host_cluster.ts";
import type { Commits } from "./writer.ts";

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { commits: { type: "string", default: "100" }, etcd: { type: "string", default: "etcd" } },
});
const roundTripsMs = positionals.length === 0 ? [1, 20, 80, 200] : positionals.map(Number);
const count = Number(values.commits);
if (![count, ...roundTripsMs].every((number) => number > 0)) {
  console.error(
    "round trips and --commits must be positive numbers, as in: deno task bench round-trips 20 80 --commits 50",
  );
  Deno.exit(2);
}
if (!NAMESPACES.isMet()) {
  console.error(`This benchmark needs ${NAMESPACES.name}.`);
  Deno.exit(1);
}

async function paxos(hosts: Hosts, ...flags: string[]): Promise<Commits> {
  await using cluster = new MultiHostCluster(hosts);
  for (const host of SERVERS) cluster.serve(host, ...flags);
  await cluster.create();
  return await measureCommits(hosts, cluster.config, cluster.running.values(), count);
}

async function etcd(hosts: Hosts): Promise<Commits> {
  const directory = Deno.makeTempDirSync({ prefix: "paxos-network-etcd-" });
  const at = (port: number) => SERVERS.map((host) => `10.77.0.${host}:${port}`);
  const members = memberArguments(directory, at(2379), at(2380))
    .map((args, index) => hosts.spawn(index + 1, values.etcd, ...args));
  try {
    return await measureCommits(hosts, "etcd", members, count);
  } finally {
    for (const member of members) await member.kill();
    Deno.removeSync(directory, { recursive: true });
  }
}

function hasEtcd(): boolean {
  try {
    return new Deno.Command(values.etcd, { args: ["--version"] }).outputSync().success;
  } catch {
    console.error(`Skipped ${values.etcd}, which is not installed: apt-get install etcd-server`);
    return false;
  }
}

/** `roundTrips` is the minimum per commit, including the client's. */
const systems = [
  { name: "plain", roundTrips: 3, measure: paxos },
  { name: "master", roundTrips: 2, measure: (hosts: Hosts) => paxos(hosts, "--master") },
  ...hasEtcd() ? [{ name: "etcd", roundTrips: 2, measure: etcd }] : [],
];
const HEADINGS = ["round trip, ms", "cluster", "least possible, ms", "median, ms", "p99, ms", "packets"];
const print = (cells: readonly unknown[]) =>
  console.log(`| ${cells.map((cell, index) => `${cell}`.padEnd(HEADINGS[index]!.length)).join(" | ")} |`);
print(HEADINGS);
print(HEADINGS.map(({ length }) => "-".repeat(length)));
for (const roundTripMs of roundTripsMs) {
  for (const { name, roundTrips, measure } of systems) {
    await using hosts = await Hosts.create(CLIENT, roundTripMs);
    const { timesMs, packets } = await measure(hosts);
    const at = (part: number) => timesMs[Math.ceil(part * timesMs.length) - 1]!;
    print([
      roundTripMs,
      name,
      ...[roundTrips * roundTripMs, at(0.5), at(0.99), packets].map((figure) => figure.toFixed(1)),
    ]);
  }
}
