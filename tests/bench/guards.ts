// Measures the overhead of the checkpoints by running the stock example with and without them:
//
//   deno task bench guards [ROUNDS]
import { fromFileUrl } from "@std/path";
import { resourceUsage } from "../../src/cli/bench/processes.ts";
import { LocalCluster } from "../../src/cli/shared/local_cluster.ts";
import { PaxosClient } from "../../src/client/client.ts";
import type Stock from "../machine/examples/stock.ts";

const ROUNDS = Number(Deno.args[0] ?? 5);
const ROUND_MS = 1000;
const FILES = { with: "../machine/examples/stock.ts", without: "./unguarded_stock.ts" };

await using stack = new AsyncDisposableStack();
const sides = await Promise.all(
  Object.entries(FILES).map(async ([guards, file]) => {
    const serveArgs = ["--quiet", "--master", "--node", fromFileUrl(new URL(file, import.meta.url))];
    const cluster = stack.use(new LocalCluster({ count: 3, serveArgs }));
    await cluster.start();
    return { guards, cluster, client: stack.use(await PaxosClient.open(cluster)) };
  }),
);
type Side = typeof sides[number];

async function add({ client }: Side, item: number): Promise<void> {
  const result = await client.machine<typeof Stock>().do("add", { item: `article-number-${item}`, count: 1 });
  if (result.outcome !== "chosen") throw new Error(result.reason);
}

async function round(side: Side, callers: number) {
  const cpuMs = async () =>
    (await resourceUsage([...side.cluster.pids.values()]))!.reduce((sum, use) => sum + use.cpuMs, 0);
  const beforeMs = await cpuMs();
  const beganMs = performance.now();
  let commits = 0;
  await Promise.all(Array.from({ length: callers }, async () => {
    while (performance.now() < beganMs + ROUND_MS) await add(side, commits++ % 10);
  }));
  const perSecond = 1000 * commits / (performance.now() - beganMs);
  return { side, perSecond, cpuUs: 1000 * (await cpuMs() - beforeMs) / commits };
}

/** Formats the median and range. */
function spread(figures: readonly number[]): string {
  const sorted = figures.map(Math.round).sort((a, b) => a - b);
  return `${sorted[sorted.length >> 1]} (${sorted[0]} to ${sorted.at(-1)})`;
}

for (const items of [10, 1000]) {
  for (const side of sides) await Promise.all(Array.from({ length: items }, (_, item) => add(side, item)));
  for (const callers of [1, 64]) {
    const rounds = [];
    for (let number = 0; number <= ROUNDS; number++) for (const side of sides) rounds.push(await round(side, callers));
    for (const side of sides) {
      // The first round warms up.
      const own = rounds.filter((round) => round.side === side).slice(1);
      console.log(
        `${items} items, ${callers} at a time, ${side.guards} guards: ${
          spread(own.map(({ perSecond }) => perSecond))
        } commits/s,`,
        `${spread(own.map(({ cpuUs }) => cpuUs))} µs of all nodes per commit`,
      );
    }
  }
}
