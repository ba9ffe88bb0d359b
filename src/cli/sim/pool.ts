// Runs storms on all cores. The results are in the order of the seeds, and do not depend on the number of cores.
import { blockOf, Search } from "../../sim/storms/search.ts";
import type { Subject } from "../../sim/storms/subject.ts";
import { mayStartWorker } from "../shared/simulation.ts";
import { nextTurn, runSeeds, type SeedOutcome, type Seeds, type SimJob, type SimRequest } from "./job.ts";

const WORKER = new URL("./worker.ts", import.meta.url);

/** How many blocks of seeds to give to each core in advance, so that it never waits. */
const QUEUED_BLOCKS = 2;

/** How many seeds a core reports at a time, so that results are known early. */
const BATCH = 10;

interface Runner {
  run(seeds: Seeds): Promise<readonly SeedOutcome[]>;
  close(): void;
}

/** A part of the seeds: every `of`-th block, starting with block `index`, counted from 0. */
export interface Shard {
  readonly index: number;
  readonly of: number;
}

/** Yields the outcome of each seed in order, using at most `cores` workers. */
export async function* sweep(
  job: SimJob,
  subject: Subject,
  seeds: Seeds,
  shard: Shard = { index: 0, of: 1 },
  cores: number = navigator.hardwareConcurrency,
): AsyncGenerator<SeedOutcome, void, void> {
  const size = blockOf(subject);
  const [firstBlock] = blocksOf(seeds, size, shard);
  // A user's unfinished node fails in every storm, and such storms are slow. So try one before the workers get busy.
  if (job.nodeFile !== null && firstBlock !== undefined) {
    yield* await inProcess(subject).run({ first: firstBlock.first, count: 1 });
    const next = firstBlock.first + 1;
    seeds = { first: next, count: seeds.first + seeds.count - next };
  }
  const runners = await startRunners(job, subject, Math.min(cores, Math.ceil(seeds.count / size)));
  try {
    const pending: Promise<readonly SeedOutcome[]>[] = [];
    const maxPending = runners.length * QUEUED_BLOCKS * size / BATCH;
    let count = 0;
    for (const block of blocksOf(seeds, size, shard)) {
      const runner = runners[count++ % runners.length]!;
      for (const batch of batchesOf(block)) {
        const outcomes = runner.run(batch);
        // Avoid an unhandled rejection. The error is thrown when this batch is awaited, unless the caller stops before
        // that.
        outcomes.catch(() => {});
        pending.push(outcomes);
      }
      while (pending.length >= maxPending) yield* await pending.shift()!;
    }
    while (pending.length > 0) yield* await pending.shift()!;
  } finally {
    for (const runner of runners) runner.close();
  }
}

function* blocksOf({ first, count }: Seeds, size: number, { index, of }: Shard): Generator<Seeds> {
  const end = first + count;
  for (let begin = first; begin < end;) {
    const block = Math.floor(begin / size);
    const next = Math.min((block + 1) * size, end);
    if (block % of === index) yield { first: begin, count: next - begin };
    begin = next;
  }
}

function batchesOf({ first, count }: Seeds): Seeds[] {
  return Array.from({ length: Math.ceil(count / BATCH) }, (_, index) => ({
    first: first + index * BATCH,
    count: Math.min(BATCH, count - index * BATCH),
  }));
}

/** Starts workers. Falls back to this thread if there is only one core or a worker fails to start. */
async function startRunners(job: SimJob, subject: Subject, count: number): Promise<readonly Runner[]> {
  if (count < 2 || !mayStartWorker(WORKER)) return [inProcess(subject)];
  const started = await Promise.allSettled(Array.from({ length: count }, () => startWorker(job, inProcess(subject))));
  const runners = started.filter((one) => one.status === "fulfilled").map(({ value }) => value);
  if (runners.length === count) return runners;
  for (const runner of runners) runner.close();
  return [inProcess(subject)];
}

function inProcess(subject: Subject): Runner {
  const search = new Search(subject);
  let isClosed = false;
  let last: Promise<readonly SeedOutcome[]> = Promise.resolve([]);
  return {
    run(seeds) {
      // The caller gets a turn to close this runner between two batches.
      return last = last.then(nextTurn).then(() => isClosed ? [] : runSeeds(search, seeds));
    },
    close: () => void (isClosed = true),
  };
}

/**
 * After an error in the worker, `fallback` repeats its work. That throws the same error in this thread, with its stack.
 */
async function startWorker(job: SimJob, fallback: Runner): Promise<Runner> {
  const worker = new Worker(WORKER, { type: "module" });
  const waiting: { resolve: (answer: never) => void; reject: (error: Error) => void }[] = [];
  worker.onmessage = ({ data }) => waiting.shift()?.resolve(data as never);
  worker.onerror = (event) => {
    event.preventDefault();
    for (const { reject } of waiting.splice(0)) reject(new Error(event.message));
  };
  const ask = <T>(request: SimRequest) =>
    new Promise<T>((resolve, reject) => {
      waiting.push({ resolve, reject });
      worker.postMessage(request);
    });
  try {
    if (!await ask<boolean>({ kind: "job", job })) throw new Error("the worker cannot load the job");
  } catch (error) {
    worker.terminate();
    throw error;
  }
  return {
    run: async (seeds) => await ask<SeedOutcome[] | null>({ kind: "seeds", seeds }) ?? fallback.run(seeds),
    close() {
      worker.terminate();
      fallback.close();
    },
  };
}
