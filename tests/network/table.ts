// Prints what a commit takes at each round trip between four hosts: without a master, with one, and in etcd if that is installed.
//
//   deno task round-trips [ROUND_TRIP_MS...] [--commits COUNT] [--etcd PATH]
import { parseArgs } from "node:util";
import { memberArguments } from "../bench/etcd_cluster.ts";
import { measureCommits } from "./commits.ts";
import { HAS_HOSTS, Hosts } from "./hosts.ts";
import { CLIENT, SERVERS, SpreadCluster } from "./spread_cluster.ts";
import type { Commits } from "./writer.ts";

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { commits: { type: "string", default: "100" }, etcd: { type: "string", default: "etcd" } },
});
const roundTripsMs = positionals.length === 0 ? [1, 20, 80, 200] : positionals.map(Number);
const count = Number(values.commits);
if (![count, ...roundTripsMs].every((number) => number > 0)) {
  console.error("round trips and --commits are numbers above 0, as in: deno task round-trips 20 80 --commits 50");
  Deno.exit(2);
}
if (!HAS_HOSTS) Deno.exit(1);

async function ours(hosts: Hosts, ...flags: string[]): Promise<Commits> {
  await using cluster = new SpreadCluster(hosts);
  for (const host of SERVERS) cluster.serve(host, ...flags);
  await cluster.healthy();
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
    console.error(`There is no ${values.etcd} on this machine, so it is left out: apt-get install etcd-server`);
    return false;
  }
}

/** Each with the round trips that it needs, including that of the client. */
const systems = [
  { name: "plain", roundTrips: 3, measure: ours },
  { name: "master", roundTrips: 2, measure: (hosts: Hosts) => ours(hosts, "--master") },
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
