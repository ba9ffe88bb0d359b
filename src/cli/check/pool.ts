// Runs models on all cores. Each model uses one core from start to end, so its counts are always the same.
import type { Report } from "../../sim/model_checker/explore.ts";
import type { Progress } from "../../sim/model_checker/search.ts";
import { mayStartWorker } from "../shared/workers.ts";
import { type CheckJob, runJob, type WorkerMessage } from "./job.ts";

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
  const progress = jobs.map(() => NO_PROGRESS);
  const done: JobResult[] = jobs.map((job) => ({ job, report: null, progress: NO_PROGRESS, wallMs: 0 }));
  let next = 0;
  const work = async (run: typeof inProcess): Promise<void> => {
    while (next < jobs.length && !signal.aborted) {
      const index = next++;
      const job = jobs[index]!;
      await run(job, signal, (message) => {
        if (message.kind === "report") {
          done[index] = { ...done[index]!, report: message.report, wallMs: message.wallMs };
        } else progress[index] = message.progress;
        onProgress(progress);
      });
      done[index] = { ...done[index]!, progress: progress[index]! };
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
function inWorker(job: CheckJob, signal: AbortSignal, onMessage: OnMessage): Promise<void> {
  return new Promise((resolve) => {
    const worker = new Worker(WORKER, { type: "module" });
    const end = (): void => {
      worker.terminate();
      signal.removeEventListener("abort", end);
      resolve();
    };
    signal.addEventListener("abort", end);
    worker.onmessage = ({ data }: MessageEvent<WorkerMessage>) => {
      onMessage(data);
      if (data.kind === "report") end();
    };
    worker.onerror = (event) => {
      event.preventDefault();
      worker.terminate();
      signal.removeEventListener("abort", end);
      resolve(inProcess(job, signal, onMessage));
    };
    worker.postMessage(job);
  });
}
