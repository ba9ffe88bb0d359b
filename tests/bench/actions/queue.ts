// What the benchmark needs from a system.
import type { Database } from "../apps/database.ts";

/** Each worker has its own client, in the benchmark's process. */
export const WORKERS = 3;

export interface Job {
  readonly order: number;
  readonly email: string;
}

export interface Tuning {
  /** The maximum number of jobs that one worker holds. */
  readonly concurrency: number;
  /** Into how many independent batches a worker of pg-boss divides them. */
  readonly batches: number;
}

export interface Queue extends Pick<Database, "pids" | "settle" | "analyze"> {
  readonly heading: string;
  add(jobs: Job[]): Promise<unknown>;
  /** Starts the workers, which end with `stack`. They record what `handle` returns, atomically with the job's end. */
  work(handle: (job: Job) => string, tuning: Tuning, stack: AsyncDisposableStack): Promise<unknown> | void;
  /** Counts the results from this order on. A second result of an order is refused. */
  countResults(from: number): Promise<number>;
  /** Whether no job is waiting, running or failed. */
  isEmpty(): Promise<boolean>;
}
