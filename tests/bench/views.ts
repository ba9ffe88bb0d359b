// Measures `paxos machine` and the requests of the page at /ui on a large machine, and the commands beside them.
//
//   deno task bench views [--items 1000000] [--actions 300000]
//
// A view's time is the median of five runs, and for the command line includes starting the program.
import { parseArgs } from "node:util";
import { fromFileUrl } from "../../src/system/platform/paths.ts";
import { assertEquals } from "../assert.ts";
import { failOnce, Hall } from "../machine/actions/hall.ts";
import { Cluster } from "../support/cluster.ts";
import { runPaxos } from "../support/paxos_process.ts";
import { HANG_MS, sleep } from "../support/until.ts";
import { optionsOf } from "../torture/deploys/script.ts";
import { median, printTable } from "./table.ts";

const BATCH = 1000;
const OPTIONS = { items: { type: "string", default: "1e6" }, actions: { type: "string", default: "3e5" } } as const;
const sizes = optionsOf("tests/bench/views.ts", () => parseArgs({ args: Deno.args, options: OPTIONS }).values);

let url = "";
await using cluster = await Cluster.create({
  serveArgs: ["--quiet", "--http", "0", "--node", fromFileUrl(import.meta.resolve("../machine/actions/hall.ts"))],
  printed: (_, line) => url = /serves HTTP on (\S+)/.exec(line)?.[1] ?? url,
});
await cluster.start();
await cluster.founded();
const hall = cluster.client.connect(Hall, { timeoutMs: HANG_MS });
for (let done = 0; done < +sizes.items; done += BATCH) await hall.do("seat", { hall: `hall ${done}`, count: BATCH });
for (let done = 0; done < +sizes.actions; done += BATCH) await hall.do("send", { name: "hook", count: BATCH });
await failOnce(cluster.client, "mail", 15);

const command = (line: string) => async () =>
  assertEquals((await runPaxos(["machine", ...line.split(" "), "--config", cluster.configFile])).code, 0, line);
const request = (path: string, argument?: object) => async () => {
  const response = await fetch(`${url}${path}${argument ? `?argument=${JSON.stringify(argument)}` : ""}`);
  assertEquals(response.status, 200, await response.text());
};
const VIEWS = {
  "None": () => sleep(300),
  "`machine`": command("show"),
  "`machine items`, with a key": command("items seats hall"),
  "`machine actions`": command("actions"),
  "`machine actions --state failed`": command("actions --state failed"),
  "`machine actions mail`": command("actions mail"),
  "Page: the counts of actions": request("/status"),
  "Page: the collections": request("/queries/.collections"),
  "Page: items": request("/values?prefix=_machine/seats/&limit=26"),
  "Page: failed actions": request("/queries/.timers", { kind: "action", name: "mail", state: "failed", limit: 25 }),
  "Page: waiting actions": request("/queries/.timers", { kind: "action", name: "hook", state: "waiting", limit: 25 }),
};

async function timeOf(run: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await run();
  return performance.now() - beganMs;
}

const rows = [];
for (const [title, view] of Object.entries(VIEWS)) {
  const times: number[] = [];
  const viewing = (async () => {
    while (times.length < 5) times.push(await timeOf(view));
  })();
  let slowestMs = 0;
  let isViewing = true;
  viewing.catch(() => {}).then(() => isViewing = false);
  while (isViewing) slowestMs = Math.max(slowestMs, await timeOf(() => hall.do("seat", { hall: "a", count: 1 })));
  await viewing;
  rows.push([title, title === "None" ? "" : median(times), slowestMs]);
}
printTable([["View", "Time, ms", "Slowest command meanwhile, ms"], ...rows]);
console.log(`retrying the failed actions took ${Math.round(await timeOf(command("retry mail")))} ms`);
