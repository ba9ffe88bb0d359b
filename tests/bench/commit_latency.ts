// Commit latency of an idle cluster without a master, with one, and with a secret, next to the cost of one save:
//
//   deno run -A --unstable-net --import-map=src/npm_import_map.json tests/bench/commit_latency.ts [PROPOSALS]
import { percentile } from "../../src/cli/bench/load.ts";
import { newestText } from "../../src/storage/state_slots.ts";
import { StateStore } from "../../src/storage/state_store.ts";
import { Cluster } from "../support/cluster.ts";

const proposals = Number(Deno.args[0] ?? 300);
const WARM_UP = 20;

await using plain = await Cluster.create({ serveArgs: ["--quiet"] });
await using master = await Cluster.create({ serveArgs: ["--quiet", "--master"] });
await using secret = await Cluster.create({ serveArgs: ["--quiet"], secret: true });
for (const cluster of [plain, master, secret]) {
  await cluster.start();
  await cluster.founded();
}
const store = StateStore.open(`${plain.directory}/probe.json`);
const newest = newestText(Deno.readFileSync(plain.stateFile("A")));
const state = "text" in newest ? newest.text : "";
const commit = (cluster: Cluster) => () => cluster.client.propose("a value");
const measured: Readonly<Record<string, () => unknown>> = {
  "commit, three nodes, one client": commit(plain),
  "the same with a master": commit(master),
  "the same with a secret": commit(secret),
  "one save of the state, alone": () => store.save(state),
};
const tookMs = new Map(Object.keys(measured).map((name) => [name, [] as number[]]));
for (let number = -WARM_UP; number < proposals; number++) {
  for (const [name, run] of Object.entries(measured)) {
    const beganMs = performance.now();
    await run();
    if (number >= 0) tookMs.get(name)!.push(performance.now() - beganMs);
  }
}
store.close();
for (const [name, times] of tookMs) {
  const sorted = Float64Array.from(times).sort();
  const [p50, p90, p99] = [50, 90, 99].map((percent) => percentile(sorted, percent)!.toFixed(2));
  console.log(`${name.padEnd(34)} p50 ${p50} ms, p90 ${p90} ms, p99 ${p99} ms`);
}
