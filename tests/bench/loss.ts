// Commit latency under packet loss, with and without a master. By default each node drops 10% of the datagrams it sends
// and 10% of those it receives, about 20% per link:
//
//   deno task bench loss [VALUES] [LOSS]
import { percentile } from "../../src/cli/bench/load.ts";
import { Cluster } from "../support/cluster.ts";
import { FAULTY_NODE } from "../torture/node.ts";

const [values = 500, loss = 0.1] = Deno.args.map(Number);

for (const mode of ["plain", "master"]) {
  await using cluster = await Cluster.create({
    program: FAULTY_NODE,
    serveArgs: mode === "master" ? ["--master"] : [],
  });
  await cluster.start();
  await cluster.founded();
  await cluster.client.propose("first");
  for (const process of cluster.running.values()) await process.tell(JSON.stringify({ loss }));
  const tookMs: number[] = [];
  for (let number = 0; number < values; number++) {
    const beganMs = performance.now();
    const result = await cluster.client.propose(`${number}`, { timeoutMs: 30_000 });
    tookMs.push(performance.now() - beganMs);
    if (result.outcome !== "chosen") throw new Error(`value ${number}: ${result.outcome}, ${result.reason}`);
  }
  const sorted = Float64Array.from(tookMs).sort();
  const [p50, p99, max] = [50, 99, 100].map((percent) => percentile(sorted, percent)!.toFixed(0));
  console.log(`${mode}: p50 ${p50} ms, p99 ${p99} ms, max ${max} ms of ${values} values`);
}
