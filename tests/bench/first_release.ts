// Runs `paxos bench --master` alternately against this version and commit ed101d4 (protocol version 1):
//
//   deno task first-release [ROUNDS] [--secret] [OPTIONS OF paxos bench]
//
// Both use this version's load generator, because the old one rejects secrets. Old nodes sign but do not encrypt.
import { Cluster } from "../support/cluster.ts";
import { checkOut } from "../torture/upgrade.ts";
import { median, printTable } from "./table.ts";

const secret = Deno.args.includes("--secret");
const [rounds = "5", ...options] = Deno.args.filter((arg) => arg !== "--secret");

async function measure(checkout: URL): Promise<Record<string, number>> {
  const program = new URL("main.ts", checkout).href;
  await using cluster = await Cluster.create({ secret, program, serveArgs: ["--quiet", "--master"] });
  await cluster.start();
  await cluster.founded();
  await cluster.client.propose("there is a master");
  const args = ["task", "--quiet", "paxos", "bench", "--master", "--json", "--config", cluster.configFile, ...options];
  const { stdout } = await new Deno.Command(Deno.execPath(), { args, stderr: "inherit" }).output();
  const { ops_per_second, p50_ms, cpu_us_per_op, reads } = JSON.parse(new TextDecoder().decode(stdout));
  return {
    "commits per second": ops_per_second,
    "commit: median, ms": p50_ms,
    "processor time per commit, us": cpu_us_per_op,
    "reads per second": reads.ops_per_second,
  };
}

const directory = await Deno.makeTempDir({ prefix: "paxos-bench-" });
try {
  const [now, first] = [new URL("../../", import.meta.url), await checkOut("ed101d4", directory)];
  const runs: Record<"now" | "first", Record<string, number>>[] = [];
  for (let round = 0; round < Number(rounds); round++) {
    if (round % 2 === 0) runs.push({ first: await measure(first), now: await measure(now) });
    else runs.push({ now: await measure(now), first: await measure(first) });
  }
  printTable([
    ["what", "this version", "ed101d4", "ratio", "lowest", "highest"],
    ...Object.keys(runs[0]!.now).map((what) => {
      const [ours, theirs] = [runs.map((run) => run.now[what]!), runs.map((run) => run.first[what]!)];
      const ratios = ours.map((figure, round) => figure / theirs[round]!);
      return [what, ...[ours, theirs, ratios].map(median), Math.min(...ratios), Math.max(...ratios)];
    }),
  ]);
} finally {
  await Deno.remove(directory, { recursive: true });
}
