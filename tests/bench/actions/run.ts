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
import { assert, assertEquals } from "../../assert.ts";
import { enterPrivateNetwork } from "../../network/shaping.ts";
import { until } from "../../support/until.ts";
import { optionsOf } from "../../torture/deploys/script.ts";
import { inBatches } from "../apps/data.ts";
import { measure, type Round } from "../apps/measure.ts";
import { findPostgres } from "../apps/postgres_cluster.ts";
import { formatResults, type TitledRounds } from "../apps/report.ts";
import { takeTurns } from "../rounds.ts";
import { parseCount } from "../selection.ts";
import { figure } from "../table.ts";
import { startPaxos } from "./paxos.ts";
import { startPgBoss } from "./pg_boss.ts";
import { type Queue, type Tuning, WORKERS } from "./queue.ts";

const CONCURRENCIES = [10, 100];
/** Each leaves at least two jobs in a batch, without which `burstWhenBatchFull` has no effect. */
const BATCHES = [1, 2, 5];
const ROUND_SECONDS = 6;
const WARM_UP_MS = 10_000;

const { jobs, rounds, bin } = optionsOf("tests/bench/actions/run.ts", () => {
  const { values } = parseArgs({
    args: Deno.args,
    options: { jobs: { type: "string", default: "10000" }, rounds: { type: "string", default: "3" } },
  });
  const bin = findPostgres();
  if (bin === undefined) {
    throw new Error("PostgreSQL is not on the PATH: install postgresql, for example from conda-forge");
  }
  return { jobs: parseCount("jobs", values.jobs), rounds: parseCount("rounds", values.rounds), bin };
});

let nextOrder = 0;

async function drain(queue: Queue, count: number, tuning: Tuning): Promise<Round> {
  const first = nextOrder;
  nextOrder += count;
  await inBatches(
    first,
    nextOrder,
    (orders) => queue.add(orders.map((order) => ({ order, email: `${order}@example.com` }))),
  );
  await queue.analyze?.();
  await queue.settle();
  await using workers = new AsyncDisposableStack();
  let handled = 0;
  const round = await measure(queue, async () => {
    await queue.work(() => `receipt ${++handled}`, tuning, workers);
    // Counting the results any earlier would add to the load.
    await until(`${queue.heading} has run all jobs`, () => handled >= count);
    await until(`${queue.heading} has all results`, () => queue.countResults(first), { holds: (n) => n === count });
    return [];
  }, count);
  assert(await queue.isEmpty(), `${queue.heading} has jobs left`);
  assertEquals(handled, count, `${queue.heading} has repeated jobs`);
  return round;
}

/** Lets V8 compile the nodes and the clients. Returns the number of jobs for a round. */
async function warmUp(queue: Queue, tuning: Tuning): Promise<number> {
  const count = Math.min(jobs, 1000);
  const endMs = performance.now() + WARM_UP_MS;
  for (let done = count;; done += count) {
    const { perSecond } = await drain(queue, count, tuning);
    if (done >= jobs || performance.now() >= endMs) return Math.min(jobs, Math.ceil(ROUND_SECONDS * perSecond));
  }
}

function printRates(title: string, measured: readonly Round[]): void {
  console.error(`  ${title}: ${measured.map(({ perSecond }) => figure(perSecond)).join("  ")}`);
}

/** Each size gets two trials, because its first one opens connections. */
async function tune(boss: Queue, concurrency: number): Promise<Tuning> {
  const count = Math.min(jobs, 30 * concurrency);
  const trials = await takeTurns(BATCHES, 2, (batches) => drain(boss, count, { concurrency, batches }));
  trials.forEach((own, i) => printRates(`trials with batches of ${concurrency / BATCHES[i]!}`, own));
  const rates = trials.map((own) => Math.max(...own.map(({ perSecond }) => perSecond)));
  return { concurrency, batches: BATCHES[rates.indexOf(Math.max(...rates))]! };
}

await enterPrivateNetwork({ removesTemporaryFiles: true });
await using stack = new AsyncDisposableStack();
const boss = await startPgBoss(bin, stack);
const queues = [boss, await startPaxos(stack)];

const results: TitledRounds[] = [];
for (const concurrency of CONCURRENCIES) {
  const title = `${WORKERS} workers, ${concurrency} jobs at once in each`;
  console.error(title);
  const tuning = await tune(boss, concurrency);
  const backlogs = new Map<Queue, number>();
  for (const queue of queues) backlogs.set(queue, await warmUp(queue, tuning));
  const measured = await takeTurns(queues, rounds, (queue) => drain(queue, backlogs.get(queue)!, tuning));
  queues.forEach((queue, i) => printRates(`${queue.heading}, ${backlogs.get(queue)} jobs`, measured[i]!));
  results.push({ row: { title }, rounds: measured });
}
const ratio = { heading: "`paxos` ÷ pg-boss", of: 1, to: 0 };
console.log(formatResults(queues.map(({ heading }) => heading), [ratio], results, true).join("\n\n"));
