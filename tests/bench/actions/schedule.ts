// Tunes pg-boss, warms the queues up, lets them take turns, and checks that each job has run once.
import { assert, assertEquals } from "../../assert.ts";
import { until } from "../../support/until.ts";
import { inBatches } from "../apps/data.ts";
import { measure, type Round } from "../apps/measure.ts";
import { takeTurns } from "../rounds.ts";
import { figure } from "../table.ts";
import type { Queue, Tuning } from "./queue.ts";

export const CONCURRENCIES = [10, 100];
/** Each leaves at least two jobs in a batch, without which `burstWhenBatchFull` has no effect. */
const BATCHES = [1, 2, 5];

export interface Plan {
  readonly concurrency: number;
  /** The backlog of a round. A queue that would need longer than `seconds` for it gets a smaller one. */
  readonly jobs: number;
  readonly rounds: number;
  readonly seconds: number;
  readonly warmUpSeconds: number;
}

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
async function warmUp(queue: Queue, tuning: Tuning, { jobs, seconds, warmUpSeconds }: Plan): Promise<number> {
  const count = Math.min(jobs, 1000);
  const endMs = performance.now() + 1000 * warmUpSeconds;
  for (let done = count;; done += count) {
    const { perSecond } = await drain(queue, count, tuning);
    if (done >= jobs || performance.now() >= endMs) return Math.min(jobs, Math.ceil(seconds * perSecond));
  }
}

function printRates(title: string, measured: readonly Round[]): void {
  console.error(`  ${title}: ${measured.map(({ perSecond }) => figure(perSecond)).join("  ")}`);
}

/** Each size gets two trials, because its first one opens connections. */
async function tune(boss: Queue, { concurrency, jobs }: Plan): Promise<Tuning> {
  const count = Math.min(jobs, 30 * concurrency);
  const trials = await takeTurns(BATCHES, 2, (batches) => drain(boss, count, { concurrency, batches }));
  trials.forEach((own, i) => printRates(`trials with batches of ${concurrency / BATCHES[i]!}`, own));
  const rates = trials.map((own) => Math.max(...own.map(({ perSecond }) => perSecond)));
  return { concurrency, batches: BATCHES[rates.indexOf(Math.max(...rates))]! };
}

/** Returns the rounds of each queue. The first must be pg-boss. */
export async function measureQueues(queues: readonly Queue[], plan: Plan): Promise<Round[][]> {
  const tuning = await tune(queues[0]!, plan);
  const backlogs = new Map<Queue, number>();
  for (const queue of queues) backlogs.set(queue, await warmUp(queue, tuning, plan));
  const measured = await takeTurns(queues, plan.rounds, (queue) => drain(queue, backlogs.get(queue)!, tuning));
  queues.forEach((queue, i) => printRates(`${queue.heading}, ${backlogs.get(queue)} jobs`, measured[i]!));
  return measured;
}
