// Three workers empty a backlog of jobs, as actions and with pg-boss. Each system has three durable copies on the disk
// of TMPDIR. It runs in a network namespace, which needs root on Linux, and takes postgres from the PATH.
//
//   deno task bench actions [--jobs 10000] [--rounds 3]
//
// A job does nothing but record a result. A round lasts from the start of the workers until all results can be read. A
// system that would need over six seconds for `--jobs` gets fewer, so that a run ends within three minutes. The rates
// of every round, and of the trials that select the batch size of pg-boss, go to stderr. The exit code is 1 unless each
// job has run once and has one result.
import { parseArgs } from "node:util";
import { enterPrivateNetwork } from "../../network/shaping.ts";
import { optionsOf } from "../../torture/deploys/script.ts";
import { requirePostgres } from "../apps/postgres_cluster.ts";
import { formatResults, type TitledRounds } from "../apps/report.ts";
import { parseCount } from "../selection.ts";
import { startPaxos } from "./paxos.ts";
import { startPgBoss } from "./pg_boss.ts";
import { WORKERS } from "./queue.ts";
import { CONCURRENCIES, measureQueues } from "./schedule.ts";

const { jobs, rounds, bin } = optionsOf("tests/bench/actions/run.ts", () => {
  const { values } = parseArgs({
    args: Deno.args,
    options: { jobs: { type: "string", default: "10000" }, rounds: { type: "string", default: "3" } },
  });
  return { jobs: parseCount("jobs", values.jobs), rounds: parseCount("rounds", values.rounds), bin: requirePostgres() };
});

await enterPrivateNetwork({ removesTemporaryFiles: true });
await using stack = new AsyncDisposableStack();
const queues = [await startPgBoss(bin, stack), await startPaxos(stack)];

const results: TitledRounds[] = [];
for (const concurrency of CONCURRENCIES) {
  const title = `${WORKERS} workers, ${concurrency} jobs at once in each`;
  console.error(title);
  const plan = { concurrency, jobs, rounds, seconds: 6, warmUpSeconds: 10 };
  results.push({ row: { title }, rounds: await measureQueues(queues, plan) });
}
const ratio = { heading: "`paxos` ÷ pg-boss", of: 1, to: 0 };
console.log(formatResults(queues.map(({ heading }) => heading), [ratio], results, true).join("\n\n"));
