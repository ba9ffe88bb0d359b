// Runs models on all cores. Each model uses one core from start to end, so its counts are always the same.
import { BUGS } from "../../sim/bugs/index.ts";
import { explore, type Report } from "../../sim/model_checker/explore.ts";
import { planOf } from "../../sim/model_checker/gallery.ts";
import { type Model, modelOf } from "../../sim/model_checker/model.ts";
import type { Progress } from "../../sim/model_checker/search.ts";
import { mayStartWorker } from "../shared/simulation.ts";

/** A model and its limit, as plain data for a worker. */
export interface CheckJob {
  readonly plan: string;
  readonly nodes: number;
  readonly bug: string | null;
  readonly maxStates: number;
}

/** A message from a worker: its progress, and finally the result. */
export type WorkerMessage =
  | { readonly kind: "progress"; readonly progress: Progress }
  | { readonly kind: "report"; readonly report: Report; readonly wallMs: number };

export function modelOfJob({ plan, nodes, bug }: CheckJob): Model {
  const found = planOf(plan);
  if (found === undefined) throw new Error(`unknown model ${JSON.stringify(plan)}`);
  return modelOf(found, nodes, BUGS.find(({ name }) => name === bug) ?? null);
}

export function* runJob(job: CheckJob): Generator<WorkerMessage, void, void> {
  const beginMs = performance.now();
  const exploration = explore(modelOfJob(job), job.maxStates);
  for (let next = exploration.next();; next = exploration.next()) {
    if (next.done) return yield { kind: "report", report: next.value, wallMs: performance.now() - beginMs };
    yield { kind: "progress", progress: next.value };
  }
}

const WORKER = new URL("./worker.ts", import.meta.url);

/** A finished or interrupted job. */
export interface JobResult {
  readonly job: CheckJob;
  /** The result; `null` if the job was interrupted. */
  readonly report: Report | null;
  readonly progress: Progress;
  readonly wallMs: number;
}

const NO_PROGRESS: Progress = { states: 0, expanded: 0, depth: 0 };

/** Runs the jobs in order, and reports the progress of all of them. Returns the results in the same order. */
export async function runJobs(
  jobs: readonly CheckJob[],
  signal: AbortSignal,
  onProgress: (progress: readonly Progress[]) => void,
  cores: number = navigator.hardwareConcurrency,
): Promise<readonly JobResult[]> {
  const done: JobResult[] = jobs.map((job) => ({ job, report: null, progress: NO_PROGRESS, wallMs: 0 }));
  // All cores take their next job from this iterator.
  const queue = jobs.entries();
  const work = async (run: typeof inProcess): Promise<void> => {
    for (const [index, job] of queue) {
      if (signal.aborted) return;
      await run(job, signal, ({ kind: _, ...news }) => {
        done[index] = { ...done[index]!, ...news };
        onProgress(done.map(({ progress }) => progress));
      });
    }
  };
  const count = mayStartWorker(WORKER) ? Math.min(cores, jobs.length) : 1;
  await Promise.all(Array.from({ length: count }, () => work(count > 1 ? inWorker : inProcess)));
  return done;
}

type OnMessage = (message: WorkerMessage) => void;

/** Yields to the event loop after each progress report, so that signals are handled. */
async function inProcess(job: CheckJob, signal: AbortSignal, onMessage: OnMessage): Promise<void> {
  for (const message of runJob(job)) {
    onMessage(message);
    await new Promise((resolve) => setTimeout(resolve));
    if (signal.aborted) return;
  }
}

/** Uses one worker per job to release its memory afterwards. Falls back to this thread if the worker fails. */
async function inWorker(job: CheckJob, signal: AbortSignal, onMessage: OnMessage): Promise<void> {
  const worker = new Worker(WORKER, { type: "module" });
  const { promise: ended, resolve } = Promise.withResolvers<Event>();
  signal.addEventListener("abort", resolve);
  worker.onmessage = (event: MessageEvent<WorkerMessage>) => {
    onMessage(event.data);
    if (event.data.kind === "report") resolve(event);
  };
  worker.onerror = (event) => {
    event.preventDefault();
    resolve(event);
  };
  worker.postMessage(job);
  const { type } = await ended;
  worker.terminate();
  signal.removeEventListener("abort", resolve);
  if (type === "error") await inProcess(job, signal, onMessage);
}
