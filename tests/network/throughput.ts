// Prints the writes per second of many clients on a high-latency network, in both modes.
//
//   deno task bench long-links [--round-trip 100] [--clients 1024] [--bytes 1000] [--seconds 5] [--block-tcp]
//
// `--block-tcp` drops TCP between the nodes, so that everything travels in datagrams.
import { parseArgs } from "node:util";
import { denoRun, Hosts, NAMESPACES } from "./hosts.ts";
import { CLIENT, MultiHostCluster, SERVERS } from "./multi_host_cluster.ts";

const { "block-tcp": blocksTcp, "round-trip": roundTripMs, clients, bytes, seconds } = parseArgs({
  options: {
    "round-trip": { type: "string", default: "100" },
    clients: { type: "string", default: "1024" },
    bytes: { type: "string", default: "1000" },
    seconds: { type: "string", default: "5" },
    "block-tcp": { type: "boolean" },
  },
}).values;
if (![roundTripMs, clients, bytes, seconds].every((text) => Number(text) > 0)) {
  console.error("--round-trip, --clients, --bytes and --seconds take positive numbers");
  Deno.exit(2);
}
if (!NAMESPACES.isMet()) {
  console.error(`This benchmark needs ${NAMESPACES.name}.`);
  Deno.exit(1);
}

for (const flags of [[], ["--master"]]) {
  await using hosts = await Hosts.create(CLIENT, Number(roundTripMs));
  await using cluster = new MultiHostCluster(hosts);
  for (const host of SERVERS) {
    if (blocksTcp) await hosts.drop(host, `ip protocol tcp ip saddr != 10.77.0.${CLIENT}`);
    cluster.serve(host, ...flags);
  }
  await cluster.create();
  const writers = [...denoRun("many_writers.ts"), cluster.config, clients, bytes, seconds];
  const { code, stdout, stderr } = await hosts.run(CLIENT, ...writers);
  if (code !== 0) throw new Error(stderr);
  console.log(`${(flags[0] ?? "default").padEnd(8)} ${stdout.trim()} writes a second`);
}
