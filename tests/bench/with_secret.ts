// `paxos bench --master` with a secret, against nodes of this version and of the first release in turn. That release only signs, and its own
// bench refuses a secret, so both get the load of this one. Arguments: the number of rounds, then options for `paxos bench`.
import { Cluster } from "../runtime/cluster.ts";
import { checkOut } from "../torture/upgrade.ts";

const [rounds = "5", ...options] = Deno.args;

async function measure(checkout: URL): Promise<Record<string, number>> {
  const program = new URL("main.ts", checkout).href;
  await using cluster = await Cluster.create({ secret: true, program, serveArgs: ["--quiet", "--master"] });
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

const median = (all: number[]): number => all.toSorted((a, b) => a - b)[all.length >> 1]!;

const directory = await Deno.makeTempDir({ prefix: "paxos-bench-" });
try {
  const first = await checkOut("ed101d4", directory);
  const runs = [];
  for (let round = 0; round < Number(rounds); round++) {
    runs.push({ signed: await measure(first), sealed: await measure(new URL("../../", import.meta.url)) });
  }
  for (const what of Object.keys(runs[0]!.signed)) {
    const [sealed, signed] = [runs.map((run) => run.sealed[what]!), runs.map((run) => run.signed[what]!)];
    const ratios = sealed.map((figure, round) => figure / signed[round]!);
    const each = ratios.map((ratio) => ratio.toFixed(2)).join(" ");
    console.log(
      `${what}: sealed ${median(sealed)}, signed ${median(signed)}, ratio ${median(ratios).toFixed(2)} (${each})`,
    );
  }
} finally {
  await Deno.remove(directory, { recursive: true });
}
