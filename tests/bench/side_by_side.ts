// Compares systems on the same disk (TMPDIR), with real fsyncs and equally light clients:
//
//   deno task side-by-side [RUNS] [SECONDS] [--systems paxos,etcd,bare,fair] [--clients 1,64,256] [--warm-up SECONDS] [--reads] [--etcd PATH]
//
// All systems stay up and are loaded in turn. Prints medians over the runs, and the median ratio of the first system to
// each other one. A system is a name from systems.ts or the absolute path of another checkout. `--plain` runs paxos
// without a master.
import { type LoadOperation, percentile } from "../../src/cli/bench/load.ts";
import { resourceUsage } from "../../src/cli/bench/processes.ts";
import { option, startSystem, type System } from "./systems.ts";
import { median, printTable } from "./table.ts";

const isNumber = (arg: string, i: number) =>
  /^[\d.]+$/.test(arg) && !/^--(clients|warm-up)/.test(Deno.args[i - 1] ?? "");
const [runs = 5, seconds = 3] = Deno.args.filter(isNumber).map(Number);
const names = option("systems", `${Deno.args.includes("--plain") ? "plain" : "paxos"},etcd,bare,fair`).split(",");
const counts = option("clients", "1,64,256").split(",").map(Number);
/** The first warm-up covers JIT compilation. Later ones take a fifth as long. */
let warmUpMs = Number(option("warm-up", "10")) * 1000;

/** The figures of all runs, by row and system. */
const figures = new Map<string, number[][]>();

async function measure(systems: readonly System[], operation: LoadOperation, clients: number): Promise<void> {
  const title = `${operation === "write" ? "commit" : "read"}, ${clients} client${clients === 1 ? "" : "s"}`;
  const able = [...systems.entries()].filter(([, { canRead }]) => canRead || operation === "write");
  const turns = await Promise.all(able.map(async ([at, { pids, load }]) => ({ at, pids, load: await load(clients) })));
  // A write redirects the clients to the master, to match etcd's clients, which read from its leader.
  if (operation === "read") { for (const { load } of turns) await load.run("write", 100); }
  for (const { load } of turns) await load.run(operation, warmUpMs);
  for (let run = 0; run < runs; run++) {
    for (const { at, pids, load } of turns) {
      const before = (await resourceUsage(pids))!;
      const { latenciesMs, elapsedMs, errors } = await load.run(operation, seconds * 1000);
      const after = (await resourceUsage(pids))!;
      if (errors > 0) console.log(`${errors} errors: ${names[at]}, ${title}`);
      const cpuMs = after.reduce((sum, { cpuMs }, i) => sum + cpuMs - before[i]!.cpuMs, 0);
      const [p50, p99] = [percentile(latenciesMs, 50) ?? NaN, percentile(latenciesMs, 99) ?? NaN];
      const found = {
        "per second": latenciesMs.length / elapsedMs * 1000,
        "median, ms": p50,
        "p99 / median": p99 / p50,
        "processor time, us": cpuMs * 1000 / latenciesMs.length,
        "largest node, MB": Math.max(...after.map(({ memoryBytes }) => memoryBytes / 1e6)),
      };
      for (const [what, value] of Object.entries(found)) {
        const row = `${title}: ${what}`;
        if (!figures.has(row)) figures.set(row, names.map(() => []));
        figures.get(row)![at]!.push(value);
      }
    }
    // Rotate the order to cancel out its effect.
    turns.push(turns.shift()!);
  }
  for (const { load } of turns) load.close();
}

await using running = new AsyncDisposableStack();
const systems: System[] = [];
for (const name of names) systems.push(running.use(await startSystem(name)));
for (const [index, clients] of counts.entries()) {
  await measure(systems, "write", clients);
  if (index === 0) warmUpMs /= 5;
}
if (Deno.args.includes("--reads")) await measure(systems, "read", 1);
printTable([
  ["what", ...names, ...names.slice(1).map((name) => `to ${name}`)],
  ...[...figures].map(([row, [first = [], ...others]]) => {
    const ratios = others.map((values) => values.map((value, run) => first[run]! / value));
    return [row, ...[first, ...others, ...ratios].map(median)];
  }),
]);
