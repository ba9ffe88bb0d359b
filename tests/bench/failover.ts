// Failover time, from `kill -9` of the master to the next chosen value:
//
//   deno task bench failover [LEASE_WINDOW_MS] [KILLS]
import { Cluster } from "../support/cluster.ts";

const [leaseWindowMs = 2000, kills = 20] = Deno.args.map(Number);

await using cluster = await Cluster.create({
  serveArgs: ["--quiet", "--master"],
  settings: () => ({ leaseWindowMs }),
});
await cluster.start();
const gapsMs: number[] = [];
for (let kill = 0; kill < kills; kill++) {
  const master = await masterOf(cluster);
  // Kill at a random point between lease renewals.
  await new Promise((resolve) => setTimeout(resolve, Math.random() * leaseWindowMs));
  await cluster.client.propose(`before ${kill}`);
  const killedMs = performance.now();
  const exited = cluster.kill([master]);
  const result = await cluster.client.propose(`after ${kill}`, { timeoutMs: 10 * leaseWindowMs + 5000 });
  gapsMs.push(performance.now() - killedMs);
  if (result.outcome !== "chosen") throw new Error(`kill ${kill}: ${result.outcome}, ${result.reason}`);
  await exited;
  await cluster.start(master);
}
gapsMs.sort((a, b) => a - b);
const at = (share: number) => gapsMs[Math.floor((gapsMs.length - 1) * share)]!.toFixed(0);
console.log(
  `lease window ${leaseWindowMs} ms, ${kills} kills of the master, from the kill to the next chosen value in ms: ` +
    `min ${at(0)}, median ${at(0.5)}, max ${at(1)}`,
);

async function masterOf(cluster: Cluster): Promise<string> {
  for (;;) {
    for (const name of cluster.names) {
      const status = await cluster.client.status(name, { timeoutMs: 500 });
      if (status?.master === name) return name;
    }
  }
}
